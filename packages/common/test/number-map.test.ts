import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fixed } from '@kvorum/test-support/core/arbitraries';
import { NumberMap } from '../src/index.ts';

/** Few numbers, so that they come again, and some that are far apart. */
const number = fc.oneof(fc.integer({ min: 0, max: 60 }), fc.integer({ min: 0, max: 2 ** 53 - 1 }));
const change = fc.tuple(fc.constantFrom('set', 'set', 'delete', 'deleteBelow'), number);

describe('a NumberMap', () => {
  it('behaves like a Map and lists its values in key order', () => {
    fc.assert(
      fc.property(fc.array(change, { maxLength: 300 }), (changes) => {
        const [map, model] = [new NumberMap<{ place: number }>(), new Map<number, { place: number }>()];
        for (const [place, [what, n]] of changes.entries()) {
          if (what === 'delete') expect(map.delete(n)).toBe(model.delete(n));
          else if (what === 'deleteBelow') {
            for (const each of [...model.keys()]) if (each < n) expect(map.delete(each)).toBe(model.delete(each));
          } else {
            map.set(n, { place });
            model.set(n, { place });
          }
          expect(map.get(n)).toEqual(model.get(n));
        }
        const inOrder = [...model].sort(([a], [b]) => a - b);
        expect(map.size).toBe(model.size);
        expect(map.values()).toEqual(inOrder.map(([, value]) => value));
        expect(map.values(({ place }) => place % 2 === 0)).toEqual(
          inOrder.map(([, value]) => value).filter(({ place }) => place % 2 === 0),
        );
      }),
      fixed,
    );
  });

  it('keeps an old entry while 100,000 later keys are added and deleted', () => {
    const map = new NumberMap<{ n: number }>();
    for (let n = 0; n < 100_000; n += 1) {
      map.set(n, { n });
      if (n > 10) map.delete(n - 10);
    }
    expect(map.values().map(({ n }) => n)).toEqual([0, ...Array.from({ length: 10 }, (_, place) => 99_990 + place)]);
  });
});
