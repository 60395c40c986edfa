import fc from 'fast-check';
import { expect, it } from 'vitest';
import { BlockCache } from '../../../src/adapters/storage/lsm-tree/block-cache.ts';
import { Block, blockOf } from '../../../src/adapters/storage/lsm-tree/block.ts';

const key = Uint8Array.of(1);

function reader() {
  const cache = new BlockCache(1024 * 1024);
  const disk = { reads: 0 };
  const find = (place: number) => {
    const { bytes } = blockOf([{ key, value: Uint8Array.of(place) }]);
    return cache.find(1, place, bytes.length, key, (into) => {
      disk.reads += 1;
      into.set(bytes);
      return new Block(into);
    });
  };
  return { cache, disk, find };
}

it('keeps a block from its second read on', () => {
  const { cache, disk, find } = reader();
  find(7);
  expect(cache.get(1, 7)).toBeUndefined();
  for (let time = 0; time < 5; time += 1) expect(find(7)).toEqual(Uint8Array.of(7));
  expect(disk.reads).toBe(2);
});

it('never overwrites a value that it has returned', () => {
  const { find } = reader();
  expect([1, 2, 3].map(find)).toEqual([1, 2, 3].map((place) => Uint8Array.of(place)));
});

it('finds the last record that is not above a key', () => {
  const property = fc.property(fc.uniqueArray(fc.nat(20)), fc.nat(20), (stored, wanted) => {
    const block = blockOf(stored.map((byte) => ({ key: Uint8Array.of(byte), value: key })));
    expect(block.floorOf(Uint8Array.of(wanted))).toBe(stored.filter((byte) => byte <= wanted).length - 1);
  });
  fc.assert(property, { seed: 1 });
});
