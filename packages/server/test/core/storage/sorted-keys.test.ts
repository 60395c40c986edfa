import fc from 'fast-check';
import { expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { sortedPlaces } from '../../../src/core/storage/sorted-keys.ts';

it('sorts keys that share long prefixes, end in zeros or are equal', () => {
  const part = fc.constantFrom('\0', '\0\0\0\0\0\0\0', 'a', 'a/long/prefix/', '\xff');
  const key = fc.array(part, { maxLength: 12 }).map((parts) => Buffer.from(parts.join(''), 'latin1'));
  const property = fc.property(fc.array(key, { maxLength: 400, size: 'max' }), fc.nat(3), (keys, from) => {
    let end = 0;
    const bounds = keys.flatMap(({ length }) => [end, (end += length)]);
    const places = sortedPlaces(
      { bytes: Buffer.concat(keys), bounds: new Int32Array(bounds), stride: 2 },
      from,
      Math.max(from, keys.length),
    );
    const hex = (each) => each.toString('hex');
    expect(Array.from(places, (place) => hex(keys[place]))).toEqual(keys.slice(from).map(hex).sort());
  });
  fc.assert(property, { seed: 1, numRuns: runsOf(300) });
});
