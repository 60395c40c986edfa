/**
 * A node's data directory, owned by one process at a time: a lock file names the owner. A lock whose owner is gone,
 * after a crash for instance, is taken over. An owner whose process is not visible, as in another container, is
 * protected by a `flock` on the directory.
 */
import { spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  linkSync,
  openSync,
  readFileSync,
  realpathSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { START_BYTES } from './ballast.ts';
import { isOutOfDescriptors } from './descriptors.ts';
import { DirectoryUnusable } from './directory-unusable.ts';
import { refuseOtherFormats } from './format-file.ts';
import { SpaceMeter } from './free-space.ts';
import { makeIgnoredDirectory } from './ignored-directory.ts';
import { elsewhere } from './other-directory.ts';
import { removeSpareFiles } from './start-space.ts';
import { makeDirectory } from './sync-directory.ts';
import { isOutOfSpace, systemErrorOf } from './system-error.ts';

export { DirectoryUnusable };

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
}

export interface DataDirectory {
  readonly path: string;
  /** Releases the lock. Further calls do nothing. */
  release(): void;
}

/** Creates the directory if need be. Throws {@link DirectoryInUse}, {@link DirectoryUnusable} or UnknownFormat. */
export function claimDirectory(directory: string): DataDirectory {
  return claim(directory, makeDirectory);
}

/**
 * Like {@link claimDirectory}, but Git ignores a directory that this call creates. The lock file also gets the fields
 * of `note`.
 *
 * @internal
 */
export function claimIgnoredDirectory(directory: string, note?: object): DataDirectory {
  return claim(directory, makeIgnoredDirectory, note);
}

function claim(directory: string, make: (directory: string) => void, note: object = {}): DataDirectory {
  try {
    checkPath(directory);
    make(directory);
    // This check precedes the lock, so that a directory of another version stays untouched.
    refuseOtherFormats(directory);
    const unlockInSystem = lockInSystem(directory);
    try {
      checkRoom(directory);
      const release = lockDirectory(directory, note);
      let isReleased = false;
      return {
        path: directory,
        release: () => {
          if (isReleased) return;
          isReleased = true;
          release();
          unlockInSystem();
        },
      };
    } catch (error) {
      unlockInSystem();
      throw error;
    }
  } catch (error) {
    const sentence = describeFault(directory, error as NodeJS.ErrnoException);
    throw sentence === undefined ? error : new DirectoryUnusable(sentence, { cause: error });
  }
}

/**
 * The kernel's pseudo file systems, which cannot store files even if they allow directories. /dev/shm can, until the
 * machine stops.
 */
const SYSTEM_DIRECTORIES = /^\/(?:proc|sys|dev(?!\/shm\/))(?:\/|$)/;

/** Throws {@link DirectoryUnusable} for a path that cannot become a data directory. */
function checkPath(directory: string): void {
  const missing: string[] = [];
  let existing = directory;
  // On Windows even the root may be missing, as that of a drive that is not connected.
  while (!isThere(existing) && existing !== path.dirname(existing)) {
    missing.unshift(path.basename(existing));
    existing = path.dirname(existing);
  }
  const real = path.join(realpathSync(existing), ...missing);
  if (SYSTEM_DIRECTORIES.test(real)) {
    throw new DirectoryUnusable(unusable(directory, 'it is on a system file system that cannot store data'));
  }
  if (!statSync(existing).isDirectory()) {
    throw new DirectoryUnusable(unusable(directory, `${existing} is not a directory`));
  }
}

function isThere(file: string): boolean {
  return statSync(file, { throwIfNoEntry: false }) !== undefined;
}

/** The free space that a start needs, because it creates new files before it can report a full disk. */
const FREE_BYTES_MIN = 1024 * 1024;

function checkRoom(directory: string): void {
  if (freeBytesIn(directory) >= FREE_BYTES_MIN || runningOwner(directory) !== undefined) return;
  removeSpareFiles(directory);
  const freeBytes = freeBytesIn(directory);
  // A node with data has its WAL already, and needs less.
  if (freeBytes >= (isThere(path.join(directory, 'log')) ? START_BYTES / 2 : FREE_BYTES_MIN)) return;
  throw new DirectoryUnusable(unusable(directory, `there are only ${freeBytes} bytes left`, 'free some disk space'));
}

function freeBytesIn(directory: string): number {
  // Some network file systems report no size.
  return new SpaceMeter(directory).measureBlocking()?.freeBytes ?? Infinity;
}

/** Returns a message with the cause and the remedy, or undefined for an unknown error. */
function describeFault(directory: string, error: NodeJS.ErrnoException): string | undefined {
  switch (systemErrorOf(error).code) {
    case 'EACCES':
    case 'EPERM':
      if (error.syscall === 'link') return unusable(directory, 'its file system has no hard links');
      return unusable(directory, 'no permission to write there', 'make it writable for this user');
    case 'ENOTSUP':
      return unusable(directory, 'its file system has no hard links');
    case 'EROFS':
      return unusable(directory, 'its file system is read-only');
    case 'ENOSPC':
      return unusable(directory, 'there is no disk space left', 'free some disk space');
    case 'EDQUOT':
      return unusable(directory, 'the disk quota is exceeded', 'raise the quota, free some disk space');
    case 'ENOENT':
    case 'ENOTDIR':
    case 'EISDIR':
    case 'EEXIST':
    case 'ELOOP':
    case 'ENAMETOOLONG':
    case 'EINVAL':
      return unusable(directory, `${error.path ?? directory} cannot be made a directory (${error.code})`);
    default:
      return undefined;
  }
}

function unusable(directory: string, reason: string, remedy?: string): string {
  const advice = remedy === undefined ? elsewhere(directory) : `${remedy}, or ${elsewhere(directory)}`;
  return `the data directory ${directory} cannot be used: ${reason}; ${advice}`;
}

/** The exit status of `flock` when another process holds the lock. */
const LOCKED = 1;

/**
 * Locks the directory until the returned function is called, or the process ends. Only on Linux, and only with the
 * program `flock`; elsewhere the lock file is the only lock.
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
  throw inUse(directory, isRunning(owner) ? `process ${owner.pid}` : 'a process in another container');
}

/** Returns a function that releases the lock. */
function lockDirectory(directory: string, note: object): () => void {
  const lock = path.join(directory, 'LOCK');
  const own = path.join(directory, `LOCK.${process.pid}.${randomUUID()}`);
  const content = JSON.stringify({ pid: process.pid, startedAt: startOf(process.pid), ...note } satisfies Owner);
  try {
    writeMakingRoom(directory, () => writeFileSync(own, content));
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      if (link(own, lock)) return () => releaseLock(lock, content);
      const owner = readLock(lock);
      if (owner === undefined) continue;
      if (isRunning(owner)) throw inUse(directory, `process ${owner.pid}`, ifPidWasReused(lock, owner) + IF_COPIED);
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
function writeMakingRoom(directory: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    if (!isOutOfSpace(error) || runningOwner(directory) !== undefined) throw error;
    removeSpareFiles(directory);
    write();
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
    return { pid: Number(owner?.pid ?? 0) || 0, startedAt: owner?.startedAt ?? '' };
  } catch {
    return { pid: 0, startedAt: '' };
  }
}

/** Returns the pid of the process that holds the directory's lock, if that process is visible from here. */
export function runningOwner(directory: string): number | undefined {
  const owner = readLock(path.join(directory, 'LOCK'));
  return owner !== undefined && isRunning(owner) ? owner.pid : undefined;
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
