/** Compaction in parts, on a simulated volume that has no space for a copy of the live data. */
import { setImmediate } from 'node:timers/promises';
import { Noise } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { NoRoom } from '../../../src/adapters/storage/disk-room.ts';
import { LsmTree } from '../../../src/adapters/storage/lsm-tree/lsm-tree.ts';
import { Reclaimer } from '../../../src/adapters/storage/lsm-tree/reclaimer.ts';
import type { StorageFiles } from '../../../src/adapters/storage/storage-files.ts';
import type { TreeSpace } from '../../../src/adapters/storage/volume.ts';
import { SimulatedDirectory, SimulatedFiles } from '../simulated-files.ts';
import { CountedFiles, keyOf, KIB, MIB, numbers } from './counted-tree.ts';
import { allKeys, contentOf } from './tree-model.ts';

function tight(scratchBytes: number): TreeSpace {
  return { scratchBytes, reserveBytes: 2 * scratchBytes, headroomBytes: 0, measure: () => Promise.resolve() };
}

function open(files: StorageFiles, space?: TreeSpace, separatedBytesMin = Infinity): Promise<LsmTree> {
  const onFailure = (): void => undefined;
  return LsmTree.open(files, {
    newId: () => 7,
    memoryBytesMax: KIB,
    cacheBytesMax: MIB,
    isObsolete: () => false,
    onFailure,
    space,
    separatedBytesMin: () => separatedBytesMin,
  });
}

/** Deletes the keys if there is no size. */
function write(tree: LsmTree, keys: readonly number[], valueBytes?: number): Promise<void> {
  const valueOf = (key: number) => (valueBytes === undefined ? undefined : Buffer.alloc(valueBytes, `${key},`));
  return tree.commit(keys.map((key) => ({ key: keyOf(key), value: valueOf(key) })));
}

function contents(tree: LsmTree): string {
  const view = tree.snapshot(allKeys, false);
  const lines = contentOf(view);
  view.close();
  return lines.join();
}

const all = numbers(0, 1000);

const kinds = [
  { kind: 'table', separatedBytesMin: Infinity },
  { kind: 'values', separatedBytesMin: KIB },
];

it.each(
  kinds.flatMap((kind) => [
    { ...kind, which: 'the first', deleted: numbers(0, 400) },
    { ...kind, which: 'the last', deleted: numbers(600, 1000) },
    { ...kind, which: 'scattered', deleted: all.filter((key) => key % 5 < 2) },
  ]),
)(
  'frees the space after $which keys of one large $kind file are deleted, with little scratch space',
  async ({ deleted, separatedBytesMin }) => {
    const files = new CountedFiles();
    let peakBytes = 0;
    const syncNames = files.syncNames.bind(files);
    files.syncNames = () => {
      peakBytes = Math.max(peakBytes, files.bytesOnDisk);
      return syncNames();
    };
    const space = tight(100 * KIB);
    const tree = await open(files, space, separatedBytesMin);
    await write(tree, all, 2 * KIB);
    await write(tree, deleted);
    const [before, expected] = [files.bytesOnDisk, contents(tree)];
    const reclaimed: number[] = [];
    const host = {
      space,
      makeRoom: () => Promise.resolve(false),
      onStarted: () => undefined,
      onNoRoom: () => undefined,
    };
    await new Reclaimer(tree, { ...host, onReclaimed: (bytes) => reclaimed.push(bytes) }).relieve();
    expect(peakBytes).toBeLessThan(before + 200 * KIB);
    expect(files.bytesOnDisk).toBeLessThan(0.62 * before);
    expect(reclaimed).toEqual([expect.closeTo(0.4 * before, -5)]);
    expect(contents(tree)).toBe(expected);
    await tree.close();
    expect(contents(await open(files))).toBe(expected);
  },
);

it('delays commits while tombstones fill the disk reserve, until their compaction has ended', async () => {
  const space = { ...tight(100 * KIB), headroomBytes: -KIB };
  const tree = await open(new CountedFiles(), space);
  await write(tree, all, KIB);
  const before = tree.bytes;
  const ignore = (): void => undefined;
  const reports = { onStarted: ignore, onReclaimed: ignore, onNoRoom: ignore };
  const reclaimer = new Reclaimer(tree, { space, makeRoom: () => Promise.resolve(false), ...reports });
  // A restart may have interrupted a compaction.
  expect(reclaimer.isBacklogged).toBe(true);
  await reclaimer.relieve();
  reclaimer.onObsolete();
  // This check began too early to see the tombstones.
  void reclaimer.relieve();
  await write(tree, numbers(0, 400));
  expect([reclaimer.isWorking, reclaimer.isBacklogged]).toEqual([true, false]);
  reclaimer.onTombstone(60 * KIB);
  const held = reclaimer.awaitBacklog(ignore);
  expect(reclaimer.isBacklogged).toBe(true);
  await held;
  expect(tree.bytes).toBeLessThan(0.62 * before);
});

it('uses released space for the compaction before a held commit can take it', async () => {
  const [files, space] = [new CountedFiles(), { ...tight(100 * KIB), headroomBytes: -KIB }];
  const tree = await open(files, space);
  await write(tree, all, KIB);
  await write(tree, numbers(0, 400));
  const [before, make] = [tree.bytes, files.make.bind(files)];
  files.make = () => Promise.reject(new NoRoom('full'));
  const makeRoom = (): Promise<boolean> => {
    files.make = make;
    return Promise.resolve(true);
  };
  const ignore = (): void => undefined;
  const reclaimer = new Reclaimer(tree, { space, makeRoom, onStarted: ignore, onReclaimed: ignore, onNoRoom: ignore });
  reclaimer.onTombstone(60 * KIB);
  await reclaimer.awaitBacklog(ignore);
  expect(tree.bytes).toBeLessThan(0.62 * before);
});

it('keeps deletes waiting for two retries of a compaction that found no space', async () => {
  const [files, space] = [new CountedFiles(), { ...tight(100 * KIB), headroomBytes: -KIB }];
  const tree = await open(files, space);
  await write(tree, all, KIB);
  await write(tree, numbers(0, 400));
  files.make = () => Promise.reject(new NoRoom('full'));
  const ignore = (): void => undefined;
  const reports = { onStarted: ignore, onReclaimed: ignore, onNoRoom: ignore };
  const reclaimer = new Reclaimer(tree, { space, makeRoom: () => Promise.resolve(false), ...reports });
  for (const isBacklogged of [true, true, false]) {
    await reclaimer.tick();
    expect(reclaimer.isBacklogged).toBe(isBacklogged);
  }
});

it('a compaction in many small parts keeps the contents and leaves fewer than 50 files', async () => {
  const files = new CountedFiles();
  const tree = await open(files, tight(30 * KIB));
  await write(tree, all, 2 * KIB);
  await write(
    tree,
    all.filter((key) => key % 10 > 0),
  );
  const expected = contents(tree);
  await tree.compact();
  expect((await files.names()).length).toBeLessThan(50);
  expect(contents(tree)).toBe(expected);
});

it.each(kinds)(
  'a snapshot of a $kind file keeps its contents during a compaction, which then frees the space',
  async ({ separatedBytesMin }) => {
    const files = new CountedFiles();
    const tree = await open(files, tight(100 * KIB), separatedBytesMin);
    await write(tree, all, KIB);
    const [expected, before] = [contents(tree), files.bytesOnDisk];
    const view = tree.snapshot(allKeys, false);
    await write(tree, numbers(500, 1000));
    const compaction = tree.compact();
    for (let turn = 0; turn < 1000; turn += 1) await setImmediate();
    expect(contentOf(view).join()).toBe(expected);
    view.close();
    await compaction;
    expect(files.bytesOnDisk).toBeLessThan(0.55 * before);
  },
);

it.each(kinds)(
  'a compaction does not modify a $kind file that has another hard link',
  async ({ kind, separatedBytesMin }) => {
    const noise = new Noise(1);
    const directory = new SimulatedDirectory(noise);
    const tree = await open(
      new SimulatedFiles(directory, noise),
      tight(kind === 'table' ? 100 * KIB : 8 * KIB),
      separatedBytesMin,
    );
    await write(tree, all, KIB);
    const table = [...directory.names].find(([name]) => name.startsWith(kind))?.[1];
    if (table === undefined) throw new Error('no table was written');
    directory.change((names) => names.set('copy', table));
    const before = Buffer.from(table.shown);
    await write(tree, numbers(10, 1000));
    await tree.compact();
    expect(table.shown.equals(before)).toBe(true);
    expect(tree.bytes).toBeLessThan(20 * KIB);
  },
);

it.each(kinds)(
  'loses and resurrects nothing of a $kind file, wherever the power fails, and finishes after the restart',
  async ({ separatedBytesMin }) => {
    for (let killedAt = 1, isDone = false; !isDone; killedAt += 1) {
      const noise = new Noise(killedAt);
      const directory = new SimulatedDirectory(noise);
      const files = new CountedFiles(noise, directory);
      const first = await open(files, undefined, separatedBytesMin);
      await write(first, numbers(0, 24), 2 * KIB);
      await write(first, numbers(8, 20), KIB);
      await write(first, [...numbers(4, 12), ...numbers(100, 150)]);
      const expected = contents(first);
      await first.close();

      const doomed = new SimulatedFiles(directory, noise, { killedAt });
      const work = open(doomed, tight(16 * KIB)).then((tree) => tree.compact());
      isDone = (await Promise.race([work, doomed.killed])) !== 'killed';
      if (killedAt % 3 > 0) directory.losePower();

      const tree = await open(files, tight(16 * KIB));
      expect(contents(tree), `killed at ${killedAt}`).toBe(expected);
      await tree.compact();
      expect(contents(tree)).toBe(expected);
      expect(files.bytesOnDisk).toBeLessThan(28 * KIB);
    }
  },
);

it('opens without space for a new journal, and commits once there is some', async () => {
  const files = new CountedFiles();
  const first = await open(files);
  await write(first, [1], 10);
  await first.close();
  const create = files.create.bind(files);
  files.create = () => Promise.reject(new NoRoom('full'));
  const tree = await open(files);
  expect(tree.get(keyOf(1))).toHaveLength(10);
  await expect(write(tree, [2], 10)).rejects.toThrow(NoRoom);
  files.create = create;
  await write(tree, [2], 10);
  expect(await files.names()).toHaveLength(1);
});
