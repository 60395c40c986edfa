/**
 * A tree that is written by its own thread, on real files. The storage acceptance suite runs through that thread too.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { open as openInPool } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Worker } from 'node:worker_threads';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { NoRoom } from '../../src/adapters/storage/disk-room.ts';
import { allKeys } from '../../src/adapters/storage/lsm-tree/sorted-table.ts';
import { tableName } from '../../src/adapters/storage/lsm-tree/table-format.ts';
import type { StorageFiles } from '../../src/adapters/storage/storage-files.ts';
import { openFiles } from '../../src/adapters/storage/storage-files.ts';
import { ThreadDied } from '../../src/adapters/storage/tree-thread/thread-died.ts';
import { ThreadedTree } from '../../src/adapters/storage/tree-thread/threaded-tree.ts';
import type { TreeSpace } from '../../src/adapters/storage/volume.ts';
import { CorruptRecord, spansOf } from '../../src/core/index.ts';
import { describeStorageFailure } from '../../src/process/start-failure.ts';
import { keyOf, KIB, MIB, numbers } from './lsm-tree/counted-tree.ts';

const KEYS = numbers(0, 2000);

async function setUp(space?: TreeSpace, separatedBytesMin?: () => number) {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-thread-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const real = openFiles(directory);
  const reads = { bytes: 0 };
  const files: StorageFiles = {
    ...real,
    view: (name) => {
      const view = real.view(name);
      const read = (into: Uint8Array, position: number): void => {
        reads.bytes += into.length;
        view.read(into, position);
      };
      return { ...view, read };
    },
  };
  const onFailure = vi.fn<(error: Error) => void>();
  const open = async (): Promise<ThreadedTree> => {
    const options = {
      memoryBytesMax: MIB,
      cacheBytesMax: MIB,
      generations: new Map(),
      space,
      separatedBytesMin,
      onFailure,
    };
    const tree = await ThreadedTree.open(files, options);
    onTestFinished(() => tree.close());
    return tree;
  };
  const [[worker], tree] = await Promise.all([once(process, 'worker') as Promise<[Worker]>, open()]);
  const tables = (): string[] =>
    readdirSync(directory)
      .filter((name) => name.startsWith('table-'))
      .map((name) => path.join(directory, name));
  return { directory, tree, worker, open, reads, tables, onFailure };
}

/** Each value is 1 KiB of `fill`; undefined removes the keys. */
function write(tree: ThreadedTree, keys: readonly number[], fill: number | undefined): Promise<void> {
  const value = fill === undefined ? undefined : new Uint8Array(KIB).fill(fill);
  return tree.commitInOrder([{ records: spansOf(keys.map((key) => ({ key: keyOf(key), value }))) }]);
}

const fillsIn = (tree: Pick<ThreadedTree, 'get'>): unknown[] => KEYS.map((key) => tree.get(keyOf(key))?.[0]);

function spaceOf(scratchBytes: number): TreeSpace & { scratchBytes: number } {
  return { reserveBytes: 64 * MIB, headroomBytes: MIB, scratchBytes, measure: () => Promise.resolve() };
}

it('flushes, compacts and estimates without a read on the calling thread, which reads no whole index either', async () => {
  const { tree, reads, tables } = await setUp();
  await write(tree, KEYS, 1);
  await write(tree, KEYS, 2);
  expect((await tree.estimateGarbage()).bytes / tree.bytes).toBeCloseTo(0.5, 1);
  await tree.compact();
  expect([tables().length, reads.bytes]).toEqual([1, 0]);
  expect(tree.get(keyOf(7))?.[0]).toBe(2);
  // One block and one page of an index of 18 KiB.
  expect(reads.bytes).toBeLessThan(8 * KIB);
});

it('keeps the last record of a key in a commit that takes several blocks', async () => {
  const { tree } = await setUp();
  const records = [1, 2].flatMap((fill) => KEYS.map((key) => ({ key: keyOf(key), value: Buffer.alloc(100, fill) })));
  await tree.commit([...records.toReversed(), { key: keyOf(0), value: undefined }]);
  expect(fillsIn(tree)).toEqual(KEYS.map((key) => (key === 0 ? undefined : 1)));
});

it('commits more than fits into the shared memory, also as one record', async () => {
  const { tree } = await setUp();
  const sizes = [MIB, 7 * MIB, ...numbers(0, 9).map(() => MIB - 1), 1];
  const records = sizes.map((size, key) => ({ key: keyOf(key), value: Buffer.alloc(size, key) }));
  await tree.commitInOrder([{ records: spansOf(records) }]);
  expect(records.map(({ key, value }) => value.equals(tree.get(key) as Uint8Array))).not.toContain(false);
});

describe('a reader', () => {
  it('outlives the compaction that removes its files', async () => {
    const { tree, tables } = await setUp();
    await write(tree, KEYS, 1);
    const [before, snapshot] = [tables(), tree.snapshot(allKeys, false)];
    await write(tree, KEYS, 2);
    await tree.compact();
    expect(tables()).not.toContain(before[0]);
    expect(snapshot.next(Infinity).map(({ value }) => value?.[0])).toEqual(KEYS.map(() => 1));
    snapshot.close();
    expect(fillsIn(tree)).toEqual(KEYS.map(() => 2));
  });

  it('delays a compaction in parts that would truncate its file, until it is closed', async () => {
    const { tree, tables } = await setUp(spaceOf(MIB / 2));
    await write(tree, KEYS, 1);
    const [file = ''] = tables();
    const [pinned, { size }] = [tree.pin(), statSync(file)];
    await write(tree, KEYS.slice(1000), undefined);
    const compaction = tree.compact();
    await vi.waitFor(() => expect(statSync(file).size).toBeGreaterThan(size), 60_000);
    // Time enough for the next step of the compaction.
    for (const key of KEYS.slice(0, 20)) await write(tree, [key], 1);
    expect(tree.isCompacting).toBe(true);
    await vi.waitFor(() => expect(tree.awaitsReaders).toBe(true), 60_000);
    expect(fillsIn(pinned)).toEqual(KEYS.map(() => 1));
    pinned.close();
    await compaction;
    expect(tree.awaitsReaders).toBe(false);
    expect(tree.bytes).toBeLessThan(0.6 * size);
    expect(fillsIn(tree)).toEqual(KEYS.map((key) => (key < 1000 ? 1 : undefined)));
  });
});

it('uses value files once the calling thread enables them, and truncates none that a reader has pinned', async () => {
  let bytesMin = Infinity;
  const { directory, tree, open } = await setUp(spaceOf(MIB / 2), () => bytesMin);
  const valueFiles = (): string[] => readdirSync(directory).filter((name) => name.startsWith('values-'));
  await write(tree, KEYS.slice(0, 300), 1);
  expect(valueFiles()).toEqual([]);
  bytesMin = KIB;
  await write(tree, KEYS, 2);
  const pinned = tree.pin();
  await write(tree, KEYS.slice(0, 1000), undefined);
  const compaction = tree.compact();
  await vi.waitFor(() => expect(valueFiles()).toHaveLength(2), 60_000);
  // Time enough for the next step of the collection.
  for (let count = 0; count < 20; count += 1) await write(tree, [0], undefined);
  expect(fillsIn(pinned)).toEqual(KEYS.map(() => 2));
  pinned.close();
  await compaction;
  expect(tree.bytes).toBeLessThan(1.1 * MIB);
  const expected = KEYS.map((key) => (key < 1000 ? undefined : 2));
  expect(fillsIn(tree)).toEqual(expected);
  await tree.close();
  expect(fillsIn(await open())).toEqual(expected);
});

it('the calling thread learns that a background compaction has ended, without asking', async () => {
  const { tree, tables } = await setUp();
  for (let table = 0; table < 14; table += 1) await write(tree, numbers(300 * table, 300 * (table + 1)), 1);
  expect(tree.isCompacting).toBe(true);
  await vi.waitFor(() => expect(tree.isCompacting).toBe(false), 60_000);
  expect(tables()).toHaveLength(1);
});

it.runIf(isLinux)('commits and compacts while every thread of the libuv pool is blocked', async () => {
  const { directory, tree } = await setUp();
  const pipe = path.join(directory, 'pipe');
  execFileSync('mkfifo', [pipe]);
  // Each of these blocks a thread of the pool until the pipe has a writer.
  const blocked = numbers(0, 4).map(() => openInPool(pipe, 'r'));
  await write(tree, KEYS, 1);
  await tree.compact();
  const writer = openSync(pipe, 'w');
  for (const handle of await Promise.all(blocked)) await handle.close();
  closeSync(writer);
});

describe('an error from the storage thread keeps its type or code', () => {
  it.runIf(isLinux)('NoRoom of a commit, which leaves nothing behind and can be repeated', async () => {
    const { directory, tree, onFailure } = await setUp();
    symlinkSync('/dev/full', path.join(directory, tableName(2)));
    const error: unknown = await write(tree, KEYS, 1).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(NoRoom);
    expect(error).toMatchObject({ cause: { code: 'ENOSPC' } });
    await write(tree, KEYS.slice(1000), 2);
    expect(fillsIn(tree)).toEqual(KEYS.map((key) => (key < 1000 ? undefined : 2)));
    expect(onFailure).not.toHaveBeenCalled();
  });

  it('NoRoom of a compaction, until the volume has more space', async () => {
    const space = spaceOf(0);
    const { tree } = await setUp(space);
    await write(tree, KEYS, 1);
    await write(tree, KEYS, 2);
    await expect(tree.compact()).rejects.toThrow(NoRoom);
    space.scratchBytes = 8 * MIB;
    await tree.compact();
    expect(tree.bytes).toBeLessThan(3 * MIB);
  });

  it('CorruptRecord, in a compaction and at the next start', async () => {
    const { tree, tables, open } = await setUp();
    await write(tree, KEYS, 1);
    const [file = ''] = tables();
    writeFileSync(file, Buffer.alloc(statSync(file).size), { flag: 'r+' });
    await expect(tree.compact()).rejects.toThrow(CorruptRecord);
    await tree.close();
    await expect(open()).rejects.toThrow(CorruptRecord);
  });

  it.runIf(isLinux)('the code of a system error', async () => {
    const { directory, tree } = await setUp();
    mkdirSync(path.join(directory, tableName(2)));
    await expect(write(tree, KEYS, 1)).rejects.toMatchObject({ code: 'EISDIR', syscall: 'open' });
  });
});

describe('the thread', () => {
  const outOfMemory = Object.assign(new Error('JS heap out of memory'), { code: 'ERR_WORKER_OUT_OF_MEMORY' });

  it.for<[string, (worker: Worker) => unknown, RegExp]>([
    ['exits', (worker) => worker.terminate(), /^the storage thread exited with code 1; .* Start the node again/],
    ['throws', (worker) => worker.postMessage(null), /^the storage thread failed \(.+\); .* please report/],
    ['has no memory', (worker) => worker.emit('error', outOfMemory), /ran out of memory; .* --max-old-space-size/],
  ])('that %s is reported once, and loses no commit', async ([, kill, sentence]) => {
    const { directory, tree, worker, open, onFailure } = await setUp();
    await write(tree, KEYS, 1);
    kill(worker);
    await expect(write(tree, KEYS, 2)).rejects.toThrow(ThreadDied);
    await expect(tree.compact()).rejects.toThrow(ThreadDied);
    await tree.close();
    const where = { host: '127.0.0.1', port: 0, dataDir: directory };
    const messages = onFailure.mock.calls.map(([error]) => describeStorageFailure(error, directory, where).message);
    expect(messages).toEqual([expect.stringMatching(sentence)]);
    expect(fillsIn(await open())).toEqual(KEYS.map(() => 1));
  });

  it('exits when the tree closes, after finishing the calls in flight', async () => {
    const { tree, worker, open, onFailure } = await setUp();
    await write(tree, KEYS, 1);
    const calls = [write(tree, KEYS, 2), tree.compact(), tree.estimateGarbage()];
    await Promise.all([tree.close(), once(worker, 'exit'), ...calls]);
    await tree.compact();
    expect(onFailure).not.toHaveBeenCalled();
    expect(fillsIn(await open())).toEqual(KEYS.map(() => 2));
  });
});
