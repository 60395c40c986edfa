/**
 * The lock of a data directory. It rests on what the operating system releases when a process ends, so a crash never
 * leaves it held.
 *
 * 1. A claimant creates a {@link RunFolder}, and shows a sign of life in it.
 * 2. It then probes all other run folders. Of two claimants, at least the later one sees the other.
 * 3. It gives up if it sees an owner, or a claimant whose folder has a smaller name. It waits for other claimants.
 * 4. Once it sees nobody, it owns the directory. It removes the folders of dead processes, and writes the file `LOCK`.
 *
 * A `flock` on the directory comes first, where there is one. It covers only one machine, but survives the deletion
 * of files. Release 0.8 relies on it where there are no sockets.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { blockFor } from '@kvorum/client/held-files/internal';
import { showsLife } from './life-sign.ts';
import type { Owner } from './lock-file.ts';
import { isVisible, LOCK_FILE, readOwner, removeOwner, writeOwner } from './lock-file.ts';
import { removeRunFolder, RunFolder } from './run-folder.ts';
import { removeSpareFiles } from './start-space.ts';
import { isOutOfSpace } from './system-error.ts';
import type { Unlock } from './system-locks.ts';
import { flockDirectory } from './system-locks.ts';

/** Another process is using the directory. */
export class DirectoryInUse extends Error {
  override readonly name = 'DirectoryInUse';
}

export interface DirectoryLock {
  readonly runFolder: RunFolder;
  release(): void;
}

/** The name in messages of an owner whose process is not visible from here. */
export const UNSEEN_OWNER = 'a process in another container or on another machine';

/** How often and how long a claimant waits for others to give up. */
const SURVEYS_MAX = 100;
const SURVEY_PAUSE_MS = 20;

/** Takes a `flock` on the directory, if the system has one. Writes no file. */
export function lockInSystem(directory: string): Unlock | undefined {
  const unlock = flockDirectory(directory);
  if (unlock !== 'held') return unlock;
  const owner = readOwner(directory);
  throw owner === undefined ? beingClaimed(directory) : inUse(directory, describe(owner));
}

export function lockDirectory(directory: string): DirectoryLock {
  const runFolder = makingRoom(directory, () => new RunFolder(directory));
  const release = (): void => {
    removeOwner(directory, runFolder.name);
    runFolder.remove();
  };
  try {
    makingRoom(directory, () => runFolder.showLife());
    const abandoned = outlastRivals(directory, runFolder);
    refuseOwnerWithoutFolder(directory);
    makingRoom(directory, () => writeOwner(runFolder.path));
    runFolder.markAsOwner();
    for (const folder of abandoned) removeRunFolder(folder);
    return { runFolder, release };
  } catch (error) {
    // An owner removes a folder that shows no life yet.
    const isRemoved = !existsSync(runFolder.path);
    release();
    throw isRemoved ? beingClaimed(directory) : error;
  }
}

/** Returns the folders of dead processes, once no other folder shows life. */
function outlastRivals(directory: string, own: RunFolder): string[] {
  for (let surveys = 0; surveys < SURVEYS_MAX; surveys += 1) {
    const { rivals, abandoned } = own.surveyOthers();
    if (rivals.length === 0) return abandoned;
    const owner = readOwner(directory);
    if (owner !== undefined && rivals.some(({ name }) => name === owner.runFolder))
      throw inUse(directory, describe(owner));
    if (rivals.some(({ isOwner }) => isOwner)) throw inUse(directory, 'a process whose file LOCK was deleted');
    if (rivals.some(({ name }) => name < own.name)) break;
    blockFor(SURVEY_PAUSE_MS);
  }
  throw beingClaimed(directory);
}

/** Refuses a server of release 0.7, one whose folder was deleted, and a copy of a running server's directory. */
function refuseOwnerWithoutFolder(directory: string): void {
  const owner = readOwner(directory);
  if (owner === undefined || !isAliveElsewhere(owner)) return;
  const ifReused =
    owner.runFolder === undefined && owner.startedAt === ''
      ? `. If process ${owner.pid} is not a Kvorum server, delete ${path.join(directory, LOCK_FILE)}`
      : '';
  const ifCopied = '. If this is a copy of its directory, restore a backup into a new cluster instead';
  throw inUse(directory, describe(owner), ifReused + ifCopied);
}

function isAliveElsewhere(owner: Owner): boolean {
  if (owner.runFolder === undefined) return isVisible(owner);
  try {
    return owner.directory !== undefined && showsLife(path.join(owner.directory, owner.runFolder));
  } catch {
    // This user cannot reach the original.
    return false;
  }
}

function isAlive(directory: string, owner: Owner): boolean {
  try {
    if (owner.runFolder !== undefined && showsLife(path.join(directory, owner.runFolder))) return true;
  } catch {
    // The folder is another user's, so nothing shows that its process has ended.
    return true;
  }
  return isAliveElsewhere(owner);
}

/** Returns the pid of the process that holds the directory's lock, if that process is visible from here. */
export function runningOwner(directory: string): number | undefined {
  const owner = readOwner(directory);
  return owner !== undefined && isVisible(owner) && isAlive(directory, owner) ? owner.pid : undefined;
}

/** Whether the lock file names an owner that is alive, here or elsewhere. */
export function isInUse(directory: string): boolean {
  const owner = readOwner(directory);
  return owner !== undefined && isAlive(directory, owner);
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

function describe(owner: Owner): string {
  return isVisible(owner) ? `process ${owner.pid}` : UNSEEN_OWNER;
}

function beingClaimed(directory: string): DirectoryInUse {
  return new DirectoryInUse(`the data directory ${directory} is being claimed by another process`);
}

function inUse(directory: string, owner: string, hint = ''): DirectoryInUse {
  return new DirectoryInUse(
    `the data directory ${directory} is in use by ${owner}; stop that one first, or choose another --data-dir${hint}`,
  );
}
