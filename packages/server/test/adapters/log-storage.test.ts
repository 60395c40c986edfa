import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ManualClock, Noise } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { entries } from '@kvorum/test-support/core/values';
import { systemClock } from '../../src/adapters/process/system-clock.ts';
import { DiskRoom } from '../../src/adapters/storage/disk-room.ts';
import type { RegisterStorage } from '../../src/adapters/storage/databases.ts';
import { openRecords } from '../../src/adapters/storage/databases.ts';
import { LogStorage } from '../../src/adapters/storage/log-storage.ts';
import { WriteAheadLog } from '../../src/adapters/storage/write-ahead-log/write-ahead-log.ts';
import type { LogWrite } from '../../src/core/index.ts';
import { isInjected, SimulatedDirectory, SimulatedFiles } from './simulated-files.ts';

const write = (from: number): LogWrite => ({
  group: 1,
  hardState: undefined,
  compactedIndex: undefined,
  append: { from, entries: entries('a') },
});

/** A log on a directory of its own, and the calls of that. */
async function openLog(failsAt?: number): Promise<{ log: WriteAheadLog; files: SimulatedFiles }> {
  const noise = new Noise(1);
  const files = new SimulatedFiles(new SimulatedDirectory(noise), noise, failsAt === undefined ? {} : { failsAt });
  return { files, log: await WriteAheadLog.open(files, { known: undefined, newId: 1, segmentBytes: 4096 }) };
}

it('a failed WAL write is reported once, and nothing is written after it', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-log-storage-'));
  const failures: Error[] = [];
  const onFailure = (error: Error): void => void failures.push(error);
  const room = new DiskRoom(systemClock, 500, () => undefined);
  const databases = await openRecords(directory, { room, onFailure, ...defaultSettings });
  onTestFinished(async () => {
    await databases.close();
    rmSync(directory, { recursive: true });
  });
  const callsToOpen = (await openLog()).files.calls;
  const { files, log } = await openLog(callsToOpen + 2);
  const measures = { clock: new ManualClock(), metrics: new MetricsRegistry(), ...defaultSettings };
  const storage = new LogStorage(log, databases.registers, room, () => undefined, onFailure, measures);
  const done: number[] = [];
  for (const from of [0, 1, 2]) storage.commit([write(from)], () => done.push(from));
  await storage.close();
  storage.commit([write(3)], () => done.push(3));
  expect(failures.map(isInjected)).toEqual([true]);
  expect(done).toEqual([0]);
  // The one that was done, the one that failed, and the end.
  expect(files.calls).toBe(callsToOpen + 3);
});

it('the WAL position is saved no sooner than a second after a commit, and on close', async () => {
  const { log } = await openLog();
  const clock = new ManualClock();
  const noted: number[] = [];
  const note = (): void => void noted.push(log.known.sequence);
  const fail = (error: Error): void => {
    throw error;
  };
  // It has logs only.
  const registers = {} as RegisterStorage;
  const storage = new LogStorage(log, registers, new DiskRoom(clock, 500, () => undefined), note, fail, {
    clock,
    metrics: new MetricsRegistry(),
    ...defaultSettings,
  });
  const commit = (from: number): Promise<void> => new Promise((done) => storage.commit([write(from)], done));
  await commit(0);
  clock.advance(500);
  await commit(1);
  clock.advance(499);
  expect(noted).toEqual([]);
  clock.advance(10_000);
  expect(noted).toEqual([3]);
  await commit(2);
  await storage.close();
  expect(noted).toEqual([3, 4]);
  expect(clock.timers).toBe(0);
});
