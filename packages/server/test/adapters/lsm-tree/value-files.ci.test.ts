/** Large values in value files: what is written and read for them, and when their space comes back. */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { systemError } from '@kvorum/test-support/system-error';
import { NoRoom } from '../../../src/adapters/storage/disk-room.ts';
import type { LsmTree, TreeOptions } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { Reclaimer } from '../../../src/adapters/storage/lsm-tree/reclaimer.ts';
import { VALUE_FILES_MAX } from '../../../src/adapters/storage/lsm-tree/value-collection.ts';
import type { FreshFile, StorageView } from '../../../src/adapters/storage/storage-files.ts';
import { CorruptRecord } from '../../../src/core/index.ts';
import { COLD } from '../../../src/core/storage/cold-read.ts';
import { CountedFiles, keyOf, KIB, MIB, numbers, openTree } from './counted-tree.ts';
import { allKeys, contentOf } from './tree-model.ts';

/** Watches the value files. */
class WatchedFiles extends CountedFiles {
  valueBytesWritten = 0;
  valueReads = 0;
  openViews = 0;
  onValueRead: (into: Uint8Array, place: string) => void = () => undefined;

  override async make(name: string): Promise<FreshFile> {
    const file = await super.make(name);
    const write: FreshFile['write'] = (bytes, position) => {
      this.valueBytesWritten += bytes.length;
      return file.write(bytes, position);
    };
    return name.startsWith('values-') ? { ...file, write } : file;
  }

  override view(name: string): StorageView {
    const view = super.view(name);
    if (!name.startsWith('values-')) return view;
    this.openViews += 1;
    return {
      read: (into, position) => {
        view.read(into, position);
        this.valueReads += 1;
        this.onValueRead(into, `${name}:${position}`);
      },
      close: () => (this.openViews -= 1),
    };
  }

  async valueFiles(): Promise<string[]> {
    return (await this.names()).filter((name) => name.startsWith('values-'));
  }
}

function open(files: WatchedFiles, options?: Partial<TreeOptions>): Promise<LsmTree> {
  return openTree(files, { memoryBytesMax: KIB, separatedBytesMin: () => KIB, ...options });
}

const valueOf = (key: number, bytes = 4 * KIB): Buffer => Buffer.alloc(bytes, `${key},`);

function put(tree: LsmTree, keys: readonly number[], bytes?: number): Promise<void> {
  return tree.commit(keys.map((key) => ({ key: keyOf(key), value: valueOf(key, bytes) })));
}

function remove(tree: LsmTree, keys: readonly number[]): Promise<void> {
  return tree.commit(keys.map((key) => ({ key: keyOf(key), value: undefined })));
}

function contents(tree: LsmTree): readonly string[] {
  const view = tree.snapshot(allKeys, false);
  const lines = contentOf(view);
  view.close();
  return lines;
}

const linesOf = (keys: readonly number[]): string[] =>
  keys.map((key) => `${keyOf(key).toString()}=${valueOf(key).toString()}`);

it('compactions neither read nor rewrite the live values in value files', async () => {
  const files = new WatchedFiles();
  const tree = await open(files);
  for (let key = 0; key < 60; key += 1) await put(tree, [key, 60 + key]);
  await tree.compact();
  expect([files.valueBytesWritten, files.valueReads]).toEqual([120 * 4 * KIB, 0]);
  expect(files.bytesOnDisk).toBeLessThan(1.05 * files.valueBytesWritten);
  await tree.close();
  expect(files.openViews).toBe(0);
  expect(contents(await open(files))).toEqual(linesOf(numbers(0, 120)));
});

it('starts to use value files as soon as they are enabled, without a restart', async () => {
  const files = new WatchedFiles();
  let bytesMin = Infinity;
  const tree = await open(files, { separatedBytesMin: () => bytesMin });
  await put(tree, [0]);
  await tree.compact();
  expect(await files.valueFiles()).toEqual([]);
  bytesMin = KIB;
  await put(tree, [1]);
  expect(await files.valueFiles()).toHaveLength(1);
  expect(contents(tree)).toEqual(linesOf([0, 1]));
});

it('caches a value from its second get on, and no value of a scan', async () => {
  const files = new WatchedFiles();
  const tree = await open(files, { cacheBytesMax: MIB });
  await put(tree, numbers(0, 10));
  for (let scan = 0; scan < 3; scan += 1) contents(tree);
  files.valueReads = 0;
  const values = numbers(0, 50).map((read) => Buffer.from(tree.get(keyOf(read % 10)) ?? []).toString());
  expect(values).toEqual(numbers(0, 50).map((read) => valueOf(read % 10).toString()));
  expect(files.valueReads).toBe(20);
});

it('reads no value that is deleted or overwritten', async () => {
  const files = new WatchedFiles();
  const tree = await open(files);
  await put(tree, numbers(0, 100));
  await remove(tree, numbers(0, 50));
  await put(tree, numbers(50, 100), 10);
  expect(contents(tree)).toHaveLength(50);
  await tree.estimateGarbage();
  await tree.compact();
  expect([files.valueReads, files.openViews, await files.valueFiles()]).toEqual([0, 0, []]);
});

it.each([false, true])('overlaps the cold reads of a scan with reverse %s', async (reverse) => {
  const files = new WatchedFiles();
  const tree = await open(files);
  const keys = numbers(0, 300);
  await put(tree, keys);
  const [loading, loaded] = [new Set<string>(), new Set<string>()];
  files.onValueRead = (into, place) => {
    if (loaded.has(place)) return;
    loading.add(place);
    into.fill(0);
    throw COLD;
  };
  const view = tree.snapshot(allKeys, reverse);
  let waits = 0;
  const next: typeof view.next = (maxBytes) => {
    try {
      return view.next(maxBytes);
    } catch (error) {
      if (error !== COLD) throw error;
      waits += 1;
      for (const place of loading) loaded.add(place);
      return next(maxBytes);
    }
  };
  expect(contentOf({ next, close: () => undefined })).toEqual(linesOf(reverse ? keys.toReversed() : keys));
  expect(waits).toBeLessThan(10);
});

it('reports a corrupt value to a get, a scan and a collection', async () => {
  const files = new WatchedFiles();
  const tree = await open(files);
  await put(tree, [0, 1]);
  await remove(tree, [0]);
  files.onValueRead = (into) => into.fill(7, 100, 101);
  expect(() => tree.get(keyOf(1))).toThrow(/values-\d+ is corrupt at offset 4096/);
  expect(() => contents(tree)).toThrow(CorruptRecord);
  await expect(tree.compact()).rejects.toThrow(CorruptRecord);
});

it('refuses to open with a truncated value file', async () => {
  const files = new WatchedFiles();
  const tree = await open(files);
  await put(tree, [0, 1]);
  await tree.close();
  const name = (await files.names()).find((each) => each.startsWith('values-')) as string;
  await files.truncate(name, 8 * KIB - 1);
  await expect(open(files)).rejects.toThrow(/values-\d+ is corrupt: it ends at offset 8191/);
});

it('keeps the values of a file that could not be closed', async () => {
  const files = new WatchedFiles();
  const make = files.make.bind(files);
  let failures = 1;
  files.make = async (name) => {
    const file = await make(name);
    const isFailing = name.startsWith('values-') && (failures -= 1) >= 0;
    return isFailing ? { ...file, close: () => Promise.reject(systemError('EIO', 'close')) } : file;
  };
  const tree = await open(files);
  await put(tree, [0, 1]);
  await expect(tree.compact()).rejects.toThrow('EIO');
  await put(tree, [2, 3]);
  await tree.close();
  expect(contents(await open(files))).toEqual(linesOf([0, 1, 2, 3]));
});

it('estimates the garbage and the live data of a few large values among many small ones', async () => {
  const tree = await open(new WatchedFiles());
  const keys = numbers(0, 5000);
  const large = keys.filter((key) => key % 250 === 0);
  await put(tree, keys, 10);
  await put(tree, large, 200 * KIB);
  await tree.compact();
  await remove(tree, large.slice(5));
  let liveBytes = 0;
  const { bytes } = await tree.estimateGarbage((_, represented) => (liveBytes += represented));
  expect(bytes / tree.bytes).toBeCloseTo(0.72, 1);
  expect(liveBytes / tree.bytes).toBeCloseTo(0.28, 1);
});

it('counts and frees the values whose references a merge has dropped', async () => {
  const files = new WatchedFiles();
  const tree = await open(files);
  for (let round = 0; round < 30; round += 1) await put(tree, numbers(0, 50));
  while (tree.isCompacting) await setImmediate();
  const reclaimer = new Reclaimer(tree);
  await reclaimer.tick();
  expect(files.bytesOnDisk).toBeLessThan(1.2 * 50 * 4 * KIB);
  expect((await tree.estimateGarbage()).bytes).toBe(0);
  expect(contents(tree)).toEqual(linesOf(numbers(0, 50)));
});

it(
  'drops the files of a rolling window under write load, and moves no value for that',
  { tags: 'release' },
  async () => {
    const files = new WatchedFiles();
    const tree = await open(files);
    const reclaimer = new Reclaimer(tree);
    const batch = (number: number) => numbers(64 * number, 64 * (number + 1));
    let peak = 0;
    for (let number = 0; number < 10; number += 1) {
      await put(tree, batch(number), MIB / 4);
      if (number >= 2) await remove(tree, batch(number - 2));
      await reclaimer.tick();
      peak = Math.max(peak, files.bytesOnDisk);
    }
    expect(peak).toBeLessThan((32 + 48 + 1) * MIB);
    expect(files.valueBytesWritten).toBeLessThan(161 * MIB);
  },
);

it('moves only the values of files with more garbage than it tolerates', async () => {
  const files = new WatchedFiles();
  const tree = await open(files);
  await put(tree, numbers(0, 10));
  await put(tree, numbers(10, 20));
  await remove(tree, numbers(9, 18));
  files.valueBytesWritten = 0;
  await tree.compact(tree.bytes, 1 / 2);
  expect(files.valueBytesWritten).toBe(2 * 4 * KIB);
  await tree.compact();
  expect(files.valueBytesWritten).toBe(11 * 4 * KIB);
  expect(contents(tree)).toEqual(linesOf([...numbers(0, 9), 18, 19]));
});

it('a compaction deletes obsolete value files, which a pinned reader can still read', async () => {
  const files = new WatchedFiles();
  let isObsolete = false;
  const tree = await open(files, { isObsolete: () => isObsolete });
  await put(tree, [1]);
  const pinned = tree.pin();
  isObsolete = true;
  await tree.compact(0);
  expect(await files.valueFiles()).toEqual([]);
  expect(pinned.get(keyOf(1))).toHaveLength(4 * KIB);
  expect(files.openViews).toBe(1);
  pinned.close();
  expect(files.openViews).toBe(0);
});

it('keeps writes and deletes that are committed while garbage collection moves the old values', async () => {
  const files = new WatchedFiles();
  const tree = await open(files);
  await put(tree, numbers(0, 100), 2 * KIB);
  await remove(tree, numbers(40, 100));
  const commits: Promise<void>[] = [];
  files.onValueRead = () => {
    const key = commits.length;
    // Enough tables for a merge.
    if (key < 40) commits.push(key < 20 ? put(tree, [key]) : remove(tree, [key]));
  };
  await tree.compact();
  await Promise.all(commits);
  expect(contents(tree)).toEqual(linesOf(numbers(0, 20)));
});

it('keeps the number of open value files bounded over many restarts', async () => {
  const files = new WatchedFiles();
  for (let key = 0; key < 80; key += 1) {
    const tree = await open(files);
    await put(tree, [key]);
    await setImmediate();
    while (tree.isCompacting) await setImmediate();
    expect(files.openViews).toBeLessThanOrEqual(VALUE_FILES_MAX);
    await tree.close();
  }
  expect(contents(await open(files))).toEqual(linesOf(numbers(0, 80)));
});

it.each(['a flush', 'a collection'])('leaves nothing behind of %s that finds no space', async (work) => {
  const files = new WatchedFiles();
  const tree = await open(files);
  await put(tree, [0, 1]);
  await remove(tree, [1]);
  const [before, create] = [files.bytesOnDisk, files.create.bind(files)];
  files.create = () => Promise.reject(new NoRoom('full'));
  const attempt = (): Promise<void> => (work === 'a flush' ? put(tree, [2]) : tree.compact());
  for (let count = 0; count < 2; count += 1) {
    await expect(attempt()).rejects.toThrow(NoRoom);
    expect(files.bytesOnDisk).toBe(before);
  }
  files.create = create;
  await attempt();
  expect(contents(tree)).toEqual(linesOf(work === 'a flush' ? [0, 2] : [0]));
});
