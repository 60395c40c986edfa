/**
 * Storage as on macOS and Windows: real files, with the platform injected and the syncs of file handles intercepted.
 */
import fs, { fstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { open } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { b, entries } from '@kvorum/test-support/core/values';
import { watchSyncs } from '@kvorum/test-support/synced-directories';
import { systemError } from '@kvorum/test-support/system-error';
import { claimDirectory, runningOwner } from '../../src/adapters/storage/data-directory.ts';
import { openFiles } from '../../src/adapters/storage/storage-files.ts';
import type { Storages } from '../../src/adapters/storage/storages.ts';
import { openStorages } from '../../src/adapters/storage/storages.ts';
import { blockingCalls } from '../../src/adapters/storage/tree-thread/blocking-calls.ts';
import { openTree } from './lsm-tree/counted-tree.ts';

const TEXT = 'must-be-durable';
const realPlatform = process.platform;
let directory: string;

function setPlatform(value: NodeJS.Platform): void {
  Object.defineProperty(process, 'platform', { value });
}

beforeEach(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'kvorum-platform-'));
});

afterEach(() => {
  setPlatform(realPlatform);
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  rmSync(directory, { recursive: true });
});

async function fileHandles(): Promise<FileHandle> {
  const handle = await open(process.execPath);
  await handle.close();
  return Object.getPrototypeOf(handle) as FileHandle;
}

interface HeldSync {
  /** Of the file, when the sync began. */
  readonly content: Buffer;
  finish(): void;
  fail(error: Error): void;
}

/** Runs `write`, and resolves when it has begun a datasync, which then waits for the test. */
async function heldSyncOf(write: () => void): Promise<HeldSync> {
  const datasync = vi.spyOn(await fileHandles(), 'datasync');
  return new Promise((onBegun) => {
    datasync.mockImplementationOnce(function (this: FileHandle) {
      return new Promise((finish, fail) => onBegun({ content: contentOf(this), finish, fail }));
    });
    write();
  });
}

function contentOf({ fd }: Pick<FileHandle, 'fd'>): Buffer {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => path.join(directory, name));
  const { ino } = fstatSync(fd, { bigint: true });
  return readFileSync(files.find((file) => statSync(file, { bigint: true }).ino === ino) ?? '');
}

async function openAll(onFailure: (error: Error) => void): Promise<Storages> {
  const options = { clock: new ManualClock(), metrics: new MetricsRegistry(), ...defaultSettings };
  return openStorages(directory, { onFailure, onFull: () => undefined }, options);
}

const write = { group: 1, hardState: undefined, compactedIndex: undefined, append: undefined };
const record = { key: b('key'), value: b(TEXT) };

const writes: readonly [what: string, write: (storages: Storages, done: () => void) => void][] = [
  ['a log entry', ({ log }, done) => log.commit([{ ...write, append: { from: 0, entries: entries(TEXT) } }], done)],
  ['a register', ({ log }, done) => log.commit([{ ...write, records: [record] }], done)],
  ['a node record', ({ records }, done) => records.write([{ name: 'name', value: b(TEXT) }], done)],
];

describe.each(['darwin', 'win32'] as const)('on %s', (platform) => {
  beforeEach(() => setPlatform(platform));

  it.each(writes)('%s is written, then synced, then acknowledged', async (_what, write) => {
    const storages = await openAll((error) => expect.fail(error.message));
    const done = vi.fn();
    const sync = await heldSyncOf(() => write(storages, done));
    expect(sync.content.includes(TEXT)).toBe(true);
    await nextTurn();
    expect(done).not.toHaveBeenCalled();
    sync.finish();
    await storages.close();
    expect(done).toHaveBeenCalledOnce();
  });

  // A spy does not reach into the storage thread, so this tree makes that thread's calls here.
  it('applied state is written, then synced, then acknowledged', async () => {
    const tree = await openTree(openFiles(directory, blockingCalls));
    const events: string[] = [];
    vi.spyOn(fs, 'fdatasyncSync').mockImplementation((fd) => events.push(`synced ${contentOf({ fd }).includes(TEXT)}`));
    syncBuiltinESMExports();
    await tree.commit([record]).then(() => events.push('acknowledged'));
    await tree.close();
    expect(events).toEqual(['synced true', 'acknowledged']);
  });

  it('a write whose sync fails is never acknowledged, and stops the node', async () => {
    const [done, onFailure] = [vi.fn(), vi.fn()];
    const storages = await openAll(onFailure);
    const sync = await heldSyncOf(() => writes[0]?.[1](storages, done));
    // Unlike a file that could not be created, this must not be retried: the system may have dropped the pages.
    const error = systemError('ENOSPC', 'fdatasync');
    sync.fail(error);
    await storages.close();
    expect(onFailure.mock.calls).toEqual([[error]]);
    expect(done).not.toHaveBeenCalled();
  });

  it('a running server of 0.7 keeps the directory, and the refusal says what to do if its pid was reused', () => {
    const lock = path.join(directory, 'LOCK');
    writeFileSync(lock, JSON.stringify({ pid: process.pid, startedAt: '' }));
    expect(() => claimDirectory(directory)).toThrow(`If process ${process.pid} is not a Kvorum server, delete ${lock}`);
    writeFileSync(lock, JSON.stringify({ pid: 2 ** 22 + 1, startedAt: '' }));
    claimDirectory(directory).release();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('the lock keeps a second server out, but not after a crash whose pid another process has', () => {
    const claimed = claimDirectory(directory);
    const lock = path.join(directory, 'LOCK');
    const content = readFileSync(lock);
    expect(() => claimDirectory(directory)).toThrow(`is in use by process ${process.pid}`);
    claimed.release();
    writeFileSync(lock, content);
    expect(runningOwner(directory)).toBeUndefined();
    claimDirectory(directory).release();
    expect(readdirSync(directory)).toEqual([]);
  });
});

it.each([
  ['linux', 'directory'],
  ['darwin', 'directory'],
  ['win32', 'file'],
] as const)('on %s a rename is made durable by a sync of the %s', async (platform, target) => {
  const files = openFiles(directory);
  await files.create('fresh', 1);
  setPlatform(platform);
  const synced: string[] = [];
  vi.spyOn(await fileHandles(), 'sync').mockImplementation(async function (this: FileHandle) {
    synced.push(`${(await this.stat()).isDirectory() ? 'directory' : 'file'} with ${(await files.names()).join()}`);
  });
  await files.rename('fresh', 'renamed');
  await files.syncNames();
  expect(synced).toEqual([`${target} with renamed`]);
});

it.runIf(realPlatform === 'linux')('each directory that a start creates is synced in its parent', () => {
  const isDurable = watchSyncs();
  claimDirectory(path.join(directory, 'a/b/data')).release();
  openFiles(path.join(directory, 'a/b/data/log'));
  const created = ['a', 'a/b', 'a/b/data', 'a/b/data/log'];
  expect(created.filter((name) => isDurable(path.join(directory, name)))).toEqual(created);
});
