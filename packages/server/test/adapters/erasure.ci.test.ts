/** The erasure of a node's replicas, on real files. */
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { b, entries } from '@kvorum/test-support/core/values';
import { systemError } from '@kvorum/test-support/system-error';
import { ballastPath, START_BYTES } from '../../src/adapters/storage/ballast.ts';
import { asNoRoom } from '../../src/adapters/storage/disk-room.ts';
import { DiskWatch } from '../../src/adapters/storage/disk-watch.ts';
import { ERASED_LOG } from '../../src/adapters/storage/erasure.ts';
import { pooledCalls } from '../../src/adapters/storage/file-calls.ts';
import { checkDataFormat } from '../../src/adapters/storage/format-file.ts';
import { inspect } from '../../src/adapters/storage/inspection.ts';
import type { Storages } from '../../src/adapters/storage/storages.ts';
import { logRecord, openStorages } from '../../src/adapters/storage/storages.ts';
import { spansOf } from '../../src/core/index.ts';

const MARK = { name: 'mark', value: b('erased') };

async function write({ log, state }: Storages, group: number, value: string) {
  const append = { from: 0, entries: entries(value) };
  const records = spansOf([{ key: b('key'), value: b(value) }]);
  await new Promise<void>((done) =>
    log.commit([{ group, hardState: undefined, compactedIndex: undefined, append }], done),
  );
  await new Promise<void>((done) => state.commit([{ group, records }], done));
}

const groupsIn = ({ log, state }: Storages) =>
  [1, 2, 3].filter((group) => (log.readLog(group) ?? state.get(group, b('key'))) !== undefined);

async function setUp() {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-erasure-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  checkDataFormat(directory);
  const events = { onFailure: (error: Error) => expect.fail(error.message), onFull: () => undefined };
  const open = () =>
    openStorages(directory, events, { clock: new ManualClock(), metrics: new MetricsRegistry(), ...defaultSettings });
  const storages = await open();
  await write(storages, 1, 'v'.repeat(100_000));
  return { directory, open, storages };
}

it('estimates the live data of each group', async () => {
  const { storages } = await setUp();
  await write(storages, 2, 'v'.repeat(100_000));
  await new Promise<void>((done) => storages.state.install(1).finish(done));
  const sizes = await new Promise<ReadonlyMap<number, number>>((done) => storages.rebuild.estimateSizes(done));
  expect([...sizes.keys()]).toEqual([2]);
  expect((sizes.get(2) ?? 0) / 100_000).toBeCloseTo(1, 1);
  await storages.close();
});

it.for([
  { code: 'ENOSPC', countsFreeSpace: true },
  { code: 'EDQUOT', countsFreeSpace: false },
])('counts the free space as capacity unless a quota hides it: %j', async ({ code, countsFreeSpace }) => {
  const clock = new ManualClock();
  const disk = new DiskWatch(tmpdir(), 1, () => undefined, { clock, metrics: new MetricsRegistry() });
  vi.spyOn(disk.state, 'freeBytes', 'get').mockReturnValue(1000);
  vi.spyOn(disk.state, 'reserveBytes', 'get').mockReturnValue(100);
  vi.spyOn(disk, 'releaseBallast').mockResolvedValue(true);
  await disk.room.write(vi.fn().mockRejectedValueOnce(asNoRoom(systemError(code, 'write'))));
  expect(disk.capacityBytes(0) > 0).toBe(countsFreeSpace);
});

it('an erasure drops the groups written before it, and later writes survive a restart', async () => {
  const { open, storages } = await setUp();
  storages.rebuild.abandonWrites();
  await write(storages, 2, 'abandoned');
  await new Promise<void>((done) => storages.rebuild.erase([MARK], done));
  await write(storages, 3, 'fetched');
  expect(groupsIn(storages)).toEqual([3]);
  await storages.close();
  const reopened = await open();
  expect([groupsIn(reopened), reopened.records.read('mark')?.length]).toEqual([[3], MARK.value.length]);
  await reopened.close();
});

it('an erasure leaves a ballast file that is large enough for the next start', { tags: 'release' }, async () => {
  const { directory, storages } = await setUp();
  storages.rebuild.abandonWrites();
  await new Promise<void>((done) => storages.rebuild.erase([MARK], done));
  expect(statSync(ballastPath(directory)).size).toBeGreaterThanOrEqual(START_BYTES);
  await storages.close();
});

it('keeps the data of a node that stops before the erasure', async () => {
  const { open, storages } = await setUp();
  storages.rebuild.abandonWrites();
  await write(storages, 2, 'abandoned');
  await storages.close();
  const reopened = await open();
  expect(groupsIn(reopened)).toEqual([1]);
  await reopened.close();
});

it('closes every file of a node that stops before the erasure', async () => {
  const opens = vi.spyOn(pooledCalls, 'open');
  onTestFinished(() => opens.mockRestore());
  const { storages } = await setUp();
  storages.rebuild.abandonWrites();
  await storages.close();
  const opened = opens.mock.settledResults.filter(({ type }) => type === 'fulfilled');
  // A closed handle has the descriptor -1.
  expect(new Set(opened.map(({ value }) => value.fd))).toEqual(new Set([-1]));
});

it.for([[], ['log'], ['log', 'state']])('a restart completes an erasure that had emptied %j', async (emptied) => {
  const { directory, open, storages } = await setUp();
  storages.rebuild.abandonWrites();
  await new Promise<void>((done) => storages.records.write([logRecord(ERASED_LOG)], done));
  await storages.close();
  for (const part of emptied.map((name) => path.join(directory, name)))
    for (const name of readdirSync(part)) rmSync(path.join(part, name));
  expect((await inspect(directory)).damage).toEqual([]);
  const reopened = await open();
  await write(reopened, 3, 'fetched');
  await reopened.close();
  const again = await open();
  expect(groupsIn(again)).toEqual([3]);
  await again.close();
});
