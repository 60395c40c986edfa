import fc from 'fast-check';
import { expect, it } from 'vitest';
import { fixed } from '@kvorum/test-support/core/arbitraries';
import { Arena, ARENA_BYTES_MAX } from '../src/index.ts';

it('an arena allocates zeroed ranges that do not overlap', () => {
  const property = fc.property(fc.array(fc.nat(ARENA_BYTES_MAX + 10), { minLength: 40 }), (lengths) => {
    const arena = new Arena();
    for (const length of lengths) {
      const bytes = arena.allocate(length);
      expect([bytes.length, bytes.includes(1)]).toEqual([length, false]);
      bytes.fill(1);
    }
  });
  fc.assert(property, { ...fixed, numRuns: 50 });
});

it('an arena shares a buffer among small allocations and gives a large one its own', () => {
  const arena = new Arena();
  expect(arena.allocate(10).buffer).toBe(arena.allocate(10).buffer);
  expect(arena.allocate(ARENA_BYTES_MAX + 1).buffer.byteLength).toBe(ARENA_BYTES_MAX + 1);
});
