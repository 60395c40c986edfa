/**
 * The lock of a data directory. The file `LOCK` names the owner. The lock is taken over if the owner's process is not
 * running and its socket is dead. The socket protects an owner whose process is not visible, as in another container.
 * A `flock` on the directory does so too, also on a file system without sockets.
 */
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  linkSync,
  openSync,
  readFileSync,
  renameSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { isRunFolderName } from '@kvorum/common/internal';
import { isOutOfDescriptors } from './descriptors.ts';
import { isOwnerListening, RunFolder } from './run-folder.ts';
import { removeSpareFiles } from './start-space.ts';
import { isOutOfSpace } from './system-error.ts';

/** Another process is using the directory. */
export class DirectoryInUse extends Error {
  override readonly name = 'DirectoryInUse';
}

interface Owner {
  readonly pid: number;
  /**
   * Distinguishes the process from a later one with the same pid. Empty where the system does not report a start time.
   */
  readonly startedAt: string;
  /** The name of the owner's {@link RunFolder}. Releases up to 0.7 have none. */
  readonly runFolder?: string;
}

export interface DirectoryLock {
  readonly runFolder: RunFolder;
  release(): void;
}

const OTHER_CONTAINER = 'a process in another container';

/** The exit status of `flock` when another process holds the lock. */
const LOCKED = 1;

/**
 * Locks the directory until the returned function is called, or the process ends. Only on Linux, and only with the
 * program `flock`; elsewhere this does nothing.
 */
export function lockInSystem(directory: string): () => void {
  if (process.platform !== 'linux') return () => undefined;
  const descriptor = openSync(directory, 'r');
  // The lock belongs to the descriptor that was opened here, so it outlives the `flock` program.
  const { status, error } = spawnSync('flock', ['-x', '-n', '3'], {
    stdio: ['ignore', 'ignore', 'ignore', descriptor],
  });
  if (status !== LOCKED && !isOutOfDescriptors(error)) return () => closeSync(descriptor);
  closeSync(descriptor);
  if (error !== undefined) throw error;
  const owner = readLock(path.join(directory, 'LOCK'));
  if (owner === undefined) throw new DirectoryInUse(beingClaimed(directory));
  throw inUse(directory, isRunning(owner) ? `process ${owner.pid}` : OTHER_CONTAINER);
}

export function lockDirectory(directory: string): DirectoryLock {
  const lock = path.join(directory, 'LOCK');
  const startedAt = startOf(process.pid);
  // The socket listens before the lock file names it, so a live owner never looks dead.
  const runFolder = makingRoom(directory, () => RunFolder.create(directory));
  const content = JSON.stringify({ pid: process.pid, startedAt, runFolder: runFolder.name } satisfies Owner);
  const release = (): void => {
    releaseLock(lock, content);
    runFolder.remove();
  };
  try {
    takeLock(directory, content);
    // An owner that came and went meanwhile has taken the folder for a crashed process's.
    if (!existsSync(runFolder.path)) throw new DirectoryInUse(beingClaimed(directory));
    // Somebody has deleted the lock file of an owner that is alive.
    if (runFolder.hasOtherOwner()) throw inUse(directory, 'a process whose file LOCK was deleted');
    runFolder.removeOthers();
    runFolder.markAsOwner();
    return { runFolder, release };
  } catch (error) {
    release();
    throw error;
  }
}

function takeLock(directory: string, content: string): void {
  const lock = path.join(directory, 'LOCK');
  const own = path.join(directory, `LOCK.${process.pid}.${randomUUID()}`);
  try {
    makingRoom(directory, () => writeFileSync(own, content, { mode: 0o644 }));
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      if (link(own, lock)) return;
      const owner = readLock(lock);
      if (owner === undefined) continue;
      if (isRunning(owner)) throw inUse(directory, `process ${owner.pid}`, ifPidWasReused(lock, owner) + IF_COPIED);
      if (isListening(directory, owner)) throw inUse(directory, OTHER_CONTAINER);
      removeStale(lock, owner);
    }
  } finally {
    removeIfThere(own);
  }
  throw new DirectoryInUse(beingClaimed(directory));
}

/**
 * Writes, and retries without the spare files if space runs out. A quota is invisible to `checkRoom`, and shows only
 * when a write fails.
 */
function makingRoom<Result>(directory: string, write: () => Result): Result {
  try {
    return write();
  } catch (error) {
    if (!isOutOfSpace(error) || isInUse(directory)) throw error;
    removeSpareFiles(directory);
    return write();
  }
}

function beingClaimed(directory: string): string {
  return `the data directory ${directory} is being claimed by another process`;
}

const ATTEMPTS_MAX = 10;

/** Creates the lock file atomically, with its content. Returns false if it exists. */
function link(own: string, lock: string): boolean {
  try {
    linkSync(own, lock);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** Removes a stale lock file, and restores it if another process replaced it with a live one meanwhile. */
function removeStale(lock: string, stale: Owner): void {
  const aside = `${lock}.${process.pid}.${randomUUID()}`;
  try {
    renameSync(lock, aside);
  } catch {
    // Another process has removed it.
    return;
  }
  const moved = readLock(aside);
  if (moved !== undefined && JSON.stringify(moved) !== JSON.stringify(stale)) link(aside, lock);
  removeIfThere(aside);
}

/** Removes the lock file, if it still belongs to this process. */
function releaseLock(lock: string, content: string): void {
  try {
    if (readFileSync(lock, 'utf8') === content) unlinkSync(lock);
  } catch {
    // It is gone already.
  }
}

/** Equivalent to `rmSync` with `force`, whose implementation is slow to load at startup. */
function removeIfThere(file: string): void {
  try {
    unlinkSync(file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
  }
}

/** A copy of a running node's directory includes its lock file. */
const IF_COPIED = '. If this is a copy of its directory, restore a backup into a new cluster instead';

function inUse(directory: string, owner: string, hint = ''): DirectoryInUse {
  return new DirectoryInUse(
    `the data directory ${directory} is in use by ${owner}; stop that one first, or choose another --data-dir${hint}`,
  );
}

/** Without a start time, a process that got the pid of a crashed server looks like that server. */
function ifPidWasReused(lock: string, { pid, startedAt }: Owner): string {
  return startedAt === '' ? `. If process ${pid} is not a Kvorum server, delete ${lock}` : '';
}

/** Returns undefined if the lock file cannot be read. A malformed file yields pid 0, which never counts as running. */
function readLock(lock: string): Owner | undefined {
  let content: string;
  try {
    content = readFileSync(lock, 'utf8');
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return undefined;
  }
  try {
    const owner = JSON.parse(content) as Partial<Owner> | null;
    return {
      pid: Number(owner?.pid ?? 0) || 0,
      startedAt: owner?.startedAt ?? '',
      ...(isRunFolderName(owner?.runFolder) && { runFolder: owner.runFolder }),
    };
  } catch {
    return { pid: 0, startedAt: '' };
  }
}

/** Returns the pid of the process that holds the directory's lock, if that process is visible from here. */
export function runningOwner(directory: string): number | undefined {
  const owner = readLock(path.join(directory, 'LOCK'));
  return owner !== undefined && isRunning(owner) ? owner.pid : undefined;
}

/** Whether the lock file names an owner that is alive, in this container or in another. */
export function isInUse(directory: string): boolean {
  const owner = readLock(path.join(directory, 'LOCK'));
  return owner !== undefined && (isRunning(owner) || isListening(directory, owner));
}

function isListening(directory: string, { runFolder }: Owner): boolean {
  return runFolder !== undefined && isOwnerListening(path.join(directory, runFolder));
}

function isRunning(owner: Owner): boolean {
  if (owner.pid === 0) return false;
  try {
    process.kill(owner.pid, 0);
  } catch (error) {
    // EPERM means that the process exists, but may not be signalled.
    if ((error as NodeJS.ErrnoException).code !== 'EPERM') return false;
  }
  return owner.startedAt === startOf(owner.pid);
}

/** The state of a process that has ended, but has not been reaped. */
const ZOMBIE = 'Z';

/**
 * Returns the process's start time in clock ticks since boot, or 'dead' for a zombie (Linux, proc(5) fields 22 and 3).
 */
function startOf(pid: number): string {
  if (process.platform !== 'linux') return '';
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const [state, ...fields] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return state === ZOMBIE ? 'dead' : (fields[18] ?? '');
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return '';
  }
}
