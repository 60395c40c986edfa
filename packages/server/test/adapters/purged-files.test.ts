/** A purge leaves no dropped byte in the files of the WAL or of a tree. */
import { expect, it, vi } from 'vitest';
import { b, entries } from '@kvorum/test-support/core/values';
import { NoRoom } from '../../src/adapters/storage/disk-room.ts';
import type { TreeOptions } from '../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { LsmTree } from '../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { purgedFiles } from '../../src/adapters/storage/purged-files.ts';
import type { StorageFiles } from '../../src/adapters/storage/storage-files.ts';
import { WriteAheadLog } from '../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import { CountedFiles, keyOf, KIB, MIB, numbers } from './lsm-tree/counted-tree.ts';

const SECRET = 'the-secret';

async function holdSecret(files: StorageFiles): Promise<boolean> {
  for (const name of await files.names()) {
    const bytes = Buffer.alloc(await files.size(name));
    await files.read(name, bytes);
    if (bytes.includes(SECRET)) return true;
  }
  return false;
}

function openTree(files: StorageFiles, options: Partial<TreeOptions>): Promise<LsmTree> {
  const defaults = { newId: () => 7, memoryBytesMax: KIB, cacheBytesMax: MIB, isObsolete: () => false };
  return LsmTree.open(files, { ...defaults, onFailure: (error) => expect.fail(error.message), ...options });
}

it('a WAL purge erases trimmed entries and keeps live ones, despite a full disk and interleaved commits', async () => {
  const files = new CountedFiles();
  const options = { known: undefined, newId: 1, segmentBytes: 8 * KIB };
  const log = await WriteAheadLog.open(files, options);
  const unchanged = { hardState: undefined, compactedIndex: undefined, append: undefined };
  const append = (group: number, from: number, value: string) =>
    log.commit([{ ...unchanged, group, append: { from, entries: entries(value) } }]);
  let live = 0;
  for (; live < 20; live += 1) {
    await append(1, live, 'live'.repeat(100));
    await append(2, live, SECRET.repeat(300));
  }
  await log.commit([{ ...unchanged, group: 2, compactedIndex: 20 }]);
  const create = files.create.bind(files);
  files.create = () => Promise.reject(new NoRoom('full'));
  await log.beginPurge().catch(() => undefined);
  files.create = create;

  await log.beginPurge();
  for (; !(await log.continuePurge()); live += 1) await append(1, live, 'new'.repeat(1000));
  expect(await holdSecret(files)).toBe(false);
  const reopened = await WriteAheadLog.open(files, { ...options, known: log.known });
  expect(reopened.read(1)?.entries).toHaveLength(live);
});

it.each([Infinity, 100 * KIB].flatMap((space) => [Infinity, KIB].map((separated) => ({ space, separated }))))(
  'a tree drops one old value among many, with $space bytes of space and value files from $separated',
  async ({ space: scratchBytes, separated }) => {
    const files = new CountedFiles();
    const space = { scratchBytes, reserveBytes: 2 * scratchBytes, headroomBytes: 0, measure: () => Promise.resolve() };
    const tree = await openTree(files, { space, separatedBytesMin: () => separated });
    const valueOf = (key: number) => Buffer.alloc(2 * KIB, key === 123 ? SECRET : 'live');
    await tree.commit(numbers(0, 500).map((key) => ({ key: keyOf(key), value: valueOf(key) })));
    await tree.commit([{ key: keyOf(123), value: b(SECRET) }]);
    await tree.commit([{ key: keyOf(123), value: b('new') }]);
    await tree.compact(tree.bytes, 0, true);
    expect([await holdSecret(files), tree.get(keyOf(499))?.length]).toEqual([false, 2 * KIB]);
    await tree.close();
  },
);

it('a tree drops a former generation from the middle of a block', async () => {
  const files = new CountedFiles();
  const tree = await openTree(files, { isObsolete: ({ key }) => key[1] === 2 });
  const record = (group: number, value: string) => ({ key: Uint8Array.of(1, group, 0, 0), value: b(value) });
  await tree.commit([record(1, 'live'), record(2, SECRET), record(3, 'live'.repeat(300))]);
  await tree.compact(tree.bytes, 0, true);
  expect(await holdSecret(files)).toBe(false);
  await tree.close();
});

it('a tree drops a large value of a former generation from its journal', async () => {
  const files = new CountedFiles();
  const tree = await openTree(files, { memoryBytesMax: MIB, isObsolete: () => true, separatedBytesMin: () => KIB });
  await tree.commit([{ key: keyOf(1), value: Buffer.alloc(4 * KIB, SECRET) }]);
  await tree.compact(tree.bytes, 0, true);
  expect(await holdSecret(files)).toBe(false);
  await tree.close();
});

it('a retried erasure skips its finished steps, and a new erasure repeats them', async () => {
  const state = vi.fn(() => Promise.resolve());
  const log = vi.fn(() => Promise.resolve()).mockRejectedValueOnce(new NoRoom('full'));
  const files = purgedFiles('', { purgeSteps: [state, log], awaitsReaders: () => false }, (error) =>
    expect.fail(error.message),
  );
  const erase = (isRetry: boolean) => new Promise((done) => files.erase(done, isRetry));
  expect([await erase(false), await erase(true), await erase(false)]).toEqual([false, true, true]);
  expect([state.mock.calls.length, log.mock.calls.length]).toEqual([2, 3]);
});
