/** Compaction by garbage share: when it runs, what it leaves, and how much it does in a turn. */
import { setImmediate } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { NoRoom } from '../../../src/adapters/storage/disk-room.ts';
import type { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { Reclaimer } from '../../../src/adapters/storage/lsm-tree/reclaimer.ts';
import { CountedFiles, keyOf, KIB, MIB, numbers, openTree } from './counted-tree.ts';
import { allKeys } from './tree-model.ts';

/** Deletes the keys if there is no size. */
function write(tree: LsmTree, keys: readonly number[], valueBytes?: number): Promise<void> {
  const value = valueBytes === undefined ? undefined : Buffer.alloc(valueBytes);
  return tree.commit(keys.map((key) => ({ key: keyOf(key), value })));
}

/** The first interval may have had writes. */
async function idle(reclaimer: Reclaimer): Promise<void> {
  await reclaimer.tick();
  await reclaimer.tick();
}

function keysIn(tree: LsmTree): number {
  const view = tree.snapshot(allKeys, false);
  const { length } = view.next(Infinity);
  view.close();
  return length;
}

describe('an idle tree', () => {
  const all = numbers(0, 3000);

  it.each([
    { garbage: 'deletes of all keys', changed: all, valueBytes: undefined, left: 0 },
    { garbage: 'deletes of every other key', changed: all.filter((key) => key % 2), valueBytes: undefined, left: 1500 },
    { garbage: 'overwrites', changed: all, valueBytes: 4 * KIB, left: 3000 },
  ])('gives back the space of $garbage', async ({ changed, valueBytes, left }) => {
    const files = new CountedFiles();
    const tree = await openTree(files);
    const reclaimer = new Reclaimer(tree);
    await write(tree, all, 4 * KIB);
    await write(tree, changed, valueBytes);
    await idle(reclaimer);
    expect(files.bytesOnDisk).toBeLessThan(1.05 * left * 4 * KIB + 128 * KIB);
    expect(keysIn(tree)).toBe(left);
  });

  it('reclaims, after a restart, the space of large values that small ones overwrote', async () => {
    const files = new CountedFiles();
    const before = await openTree(files);
    await write(before, all, 10);
    await write(before, numbers(3000, 3010), MIB);
    await write(before, numbers(3000, 3010), 1);
    await before.close();
    const tree = await openTree(files);
    await new Reclaimer(tree).tick();
    expect(files.bytesOnDisk).toBeLessThan(256 * KIB);
    expect(keysIn(tree)).toBe(3010);
  });

  it('takes few samples if it is tiny', async () => {
    const tree = await openTree(new CountedFiles());
    await write(tree, numbers(0, 5), 100);
    const onLive = vi.fn();
    await tree.estimateGarbage(onLive);
    expect(onLive).toHaveBeenCalledTimes(8);
  });

  it('drops tombstones that take little space but slow scans down', async () => {
    const tree = await openTree(new CountedFiles());
    await write(tree, numbers(0, 2000), 4 * KIB);
    const live = tree.bytes;
    await write(tree, numbers(2000, 7000), 1);
    await write(tree, numbers(2000, 7000));
    await idle(new Reclaimer(tree));
    expect(tree.bytes).toBe(live);
  });

  it('reclaims a small share of garbage only if the volume is nearly full', async () => {
    const files = new CountedFiles();
    const tree = await openTree(files);
    const reclaimerWith = (headroomBytes: number) => {
      const reports = { onStarted: vi.fn(), onReclaimed: vi.fn(), onNoRoom: vi.fn() };
      return new Reclaimer(tree, { space: { headroomBytes, reserveBytes: MIB }, makeRoom: vi.fn(), ...reports });
    };
    await write(tree, numbers(0, 1000), 16 * KIB);
    await write(tree, numbers(0, 120));
    await idle(reclaimerWith(16 * MIB));
    expect(files.bytesOnDisk).toBeGreaterThan(1000 * 16 * KIB);
    await idle(reclaimerWith(4 * MIB));
    expect(files.bytesOnDisk).toBeLessThan(900 * 16 * KIB);
  });

  it('is not rewritten for little garbage, and not read again until it changes', async () => {
    const files = new CountedFiles();
    const tree = await openTree(files);
    const reclaimer = new Reclaimer(tree);
    await write(tree, all, 4 * KIB);
    await write(tree, numbers(0, 100));
    const { calls } = files;
    await idle(reclaimer);
    const { bytesRead } = files;
    await idle(reclaimer);
    expect(files).toMatchObject({ calls, bytesRead });
  });
});

describe('the reclaimer', () => {
  function treeWith(garbageShare: number) {
    const bytes = 1024 * MIB;
    const estimateGarbage = () => Promise.resolve({ bytes: garbageShare * bytes, tombstones: 0 });
    const tree = { bytes, committedBytes: 0, estimateGarbage, compact: vi.fn(() => Promise.resolve()) };
    return { tree, reclaimer: new Reclaimer(tree) };
  }

  it.each([
    { share: 0.5, committed: 10 * MIB, compactions: 0 },
    { share: 0.8, committed: 10 * MIB, compactions: 1 },
    { share: 0.3, committed: KIB, compactions: 1 },
  ])('compacts $compactions times at a garbage share of $share after $committed bytes', async (given) => {
    const { tree, reclaimer } = treeWith(given.share);
    tree.committedBytes += given.committed;
    await reclaimer.tick();
    expect(tree.compact).toHaveBeenCalledTimes(given.compactions);
  });

  it('tries again a minute after the disk was full', async () => {
    const { tree, reclaimer } = treeWith(0.5);
    tree.compact.mockRejectedValueOnce(new NoRoom('full'));
    for (let tick = 0; tick < 12; tick += 1) await reclaimer.tick();
    expect(tree.compact).toHaveBeenCalledTimes(1);
    await reclaimer.tick();
    expect(tree.compact).toHaveBeenCalledTimes(2);
  });
});

describe('a full compaction', () => {
  it('reads a bounded amount in each turn, although it writes nothing', async () => {
    const files = new CountedFiles();
    const tree = await openTree(files);
    await write(tree, numbers(0, 100), 100 * KIB);
    await write(tree, numbers(0, 100));
    const compaction = { isDone: false };
    void tree.compact().then(() => (compaction.isDone = true));
    const readPerTurn: number[] = [];
    while (!compaction.isDone) {
      files.bytesRead = 0;
      await setImmediate();
      readPerTurn.push(files.bytesRead);
    }
    expect(tree.bytes).toBe(0);
    expect(Math.max(...readPerTurn)).toBeLessThan(2.5 * MIB);
  });

  it('ends without an error when the tree is closed, and loses nothing', async () => {
    const files = new CountedFiles();
    const tree = await openTree(files);
    await write(tree, numbers(0, 1000), 4 * KIB);
    await write(tree, numbers(0, 900));
    const compaction = tree.compact();
    await setImmediate();
    await Promise.all([tree.close(), compaction]);
    expect(keysIn(await openTree(files))).toBe(100);
  });
});

it.each([
  { work: 'a sweep, which may leave it', garbageBytes: 300 * MIB, announced: [] },
  { work: 'a full compaction', garbageBytes: 900 * MIB, announced: [[900 * MIB]] },
])('announces garbage only if it is certain to be freed: $work', async ({ garbageBytes, announced }) => {
  const estimateGarbage = () => Promise.resolve({ bytes: garbageBytes, tombstones: 0, tableBytes: MIB });
  const tree = { bytes: 1000 * MIB, committedBytes: 0, estimateGarbage, compact: vi.fn() };
  const host = { onStarted: vi.fn(), onReclaimed: vi.fn() };
  const reclaimer = new Reclaimer(tree, host);
  tree.committedBytes = tree.bytes;
  await reclaimer.tick();
  expect(tree.compact).toHaveBeenCalledOnce();
  expect(host.onStarted.mock.calls).toEqual(announced);
});
