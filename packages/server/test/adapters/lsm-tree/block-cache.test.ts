import fc from 'fast-check';
import { expect, it } from 'vitest';
import { BlockCache } from '../../../src/adapters/storage/lsm-tree/block-cache.ts';
import { Block, blockOf } from '../../../src/adapters/storage/lsm-tree/block.ts';
import { DiskTable } from '../../../src/adapters/storage/lsm-tree/disk-table.ts';
import { PageCache } from '../../../src/adapters/storage/lsm-tree/page-cache.ts';
import { TreeVersion } from '../../../src/adapters/storage/lsm-tree/tree-version.ts';
import { ValueFiles } from '../../../src/adapters/storage/lsm-tree/value-files.ts';
import { CountedFiles, KIB, MIB, openTree } from './counted-tree.ts';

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

it('drops the entries of a table and of a value file when that file is closed', async () => {
  const files = new CountedFiles();
  const value = new Uint8Array(4 * KIB).fill(7);
  let stored;
  const onVersion = async (version) => void (stored = version);
  const tree = await openTree(files, { memoryBytesMax: KIB, separatedBytesMin: () => KIB, onVersion });
  await tree.commit([{ key, value }]);
  await tree.compact();
  await tree.close();

  const caches = { blocks: new BlockCache(MIB), pages: new PageCache(MIB) };
  const [{ summary }] = stored.tables;
  const openValues = () => new ValueFiles(files, caches.blocks).with(stored.values.summaries);
  const table = new DiskTable(files, summary, caches);
  const bytesReadWith = (values) => {
    const before = files.bytesRead;
    expect(new TreeVersion([], [table], values).get(key)).toEqual(value);
    return files.bytesRead - before;
  };
  const values = openValues();
  expect([1, 2, 3].map(() => bytesReadWith(values) > 0)).toEqual([true, true, false]);

  const successor = values.with(values.summaries);
  values.release();
  expect(bytesReadWith(successor)).toBe(0);
  successor.release();
  expect(bytesReadWith(openValues())).toBe(value.length);

  expect(caches.blocks.get(summary.number, 0)).toBeDefined();
  table.release();
  expect(caches.blocks.get(summary.number, 0)).toBeUndefined();
});

it('finds the last record that is not above a key', () => {
  const property = fc.property(fc.uniqueArray(fc.nat(20)), fc.nat(20), (stored, wanted) => {
    const block = blockOf(stored.map((byte) => ({ key: Uint8Array.of(byte), value: key })));
    expect(block.floorOf(Uint8Array.of(wanted))).toBe(stored.filter((byte) => byte <= wanted).length - 1);
  });
  fc.assert(property, { seed: 1 });
});
