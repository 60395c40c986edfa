/** A node's data directory, which one process owns at a time. Explains why a directory cannot be used. */
import { closeSync, openSync, realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { isRunFolderName } from '@kvorum/common/internal';
import { START_BYTES } from './ballast.ts';
import type { DirectoryLock } from './directory-lock.ts';
import { DirectoryInUse, isInUse, lockDirectory, lockInSystem, runningOwner } from './directory-lock.ts';
import { DirectoryUnusable } from './directory-unusable.ts';
import { noteContents, noteMissingDirectories } from './first-start.ts';
import { refuseOtherFormats } from './format-file.ts';
import { SpaceMeter } from './free-space.ts';
import { makeIgnoredDirectory } from './ignored-directory.ts';
import { elsewhere } from './other-directory.ts';
import { removeSpareFiles } from './start-space.ts';
import { makeDirectory } from './sync-directory.ts';
import { restrictionBehind, systemErrorOf } from './system-error.ts';

export { DirectoryInUse, DirectoryUnusable, runningOwner };

export interface DataDirectory {
  readonly path: string;
  /** Releases the lock. Further calls do nothing. */
  release(): void;
  /** Makes `release` remove what a first start has created. Only for a start whose node never ran. @internal */
  markStartFailed(): void;
}

/** Creates the directory if need be. Throws {@link DirectoryInUse}, {@link DirectoryUnusable} or UnknownFormat. */
export function claimDirectory(directory: string): DataDirectory {
  return claim(directory, makeDirectory);
}

/**
 * Like {@link claimDirectory}, but Git ignores a directory that this call creates.
 *
 * @internal
 */
export function claimIgnoredDirectory(directory: string): DataDirectory & DirectoryLock {
  return claim(directory, makeIgnoredDirectory);
}

function claim(directory: string, make: (directory: string) => void): DataDirectory & DirectoryLock {
  const removeNewDirectories = noteMissingDirectories(directory);
  try {
    checkPath(directory);
    make(directory);
    // This check precedes the lock, so that a directory of another version stays untouched.
    refuseOtherFormats(directory);
    const unlockInSystem = lockInSystem(directory);
    try {
      checkRoom(directory);
      const lock = lockDirectory(directory);
      const freeDescriptor = reserveDescriptor(directory);
      const removeNewFiles = noteContents(directory);
      let isReleased = false;
      let hasFailed = false;
      return {
        path: directory,
        runFolder: lock.runFolder,
        release: () => {
          if (isReleased) return;
          isReleased = true;
          freeDescriptor();
          if (hasFailed) removeNewFiles();
          lock.release();
          unlockInSystem?.();
          if (hasFailed) removeNewDirectories();
        },
        markStartFailed: () => {
          hasFailed = true;
        },
      };
    } catch (error) {
      unlockInSystem?.();
      throw error;
    }
  } catch (error) {
    if (!(error instanceof DirectoryInUse)) removeNewDirectories();
    const sentence = describeFault(directory, error as NodeJS.ErrnoException);
    throw sentence === undefined ? error : new DirectoryUnusable(sentence, { cause: error });
  }
}

/** A process that ends for lack of file descriptors still needs one to release its directory. */
function reserveDescriptor(directory: string): () => void {
  try {
    const descriptor = openSync(directory, 'r');
    return () => closeSync(descriptor);
  } catch {
    return () => undefined;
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
  if (freeBytesIn(directory) >= FREE_BYTES_MIN || isInUse(directory)) return;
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
      return error.syscall === 'open' && isRunFolderName(path.basename(error.path ?? ''))
        ? unusable(
            directory,
            `${error.path} is the lock of another user`,
            "delete it once that user's process has ended",
          )
        : unusable(directory, 'no permission to write there', 'make it writable for this user');
    case 'EROFS':
    case 'ENOSPC':
    case 'EDQUOT': {
      const restriction = restrictionBehind(error);
      return restriction && unusable(directory, restriction.cause, restriction.remedy);
    }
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
