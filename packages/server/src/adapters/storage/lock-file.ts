/**
 * The file `LOCK`, which describes the owner of a data directory. Openers find the owner's run folder through it, and
 * messages name its process. Releases up to 0.7 have no run folder, and judge an owner by `pid` and `startedAt`.
 */
import { readFileSync, renameSync, unlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { BRIEF_WAIT_MS_MAX, retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { isRunFolderName } from '@kvorum/common/internal';
import { isOutOfDescriptors } from './descriptors.ts';

export const LOCK_FILE = 'LOCK';

export interface Owner {
  readonly pid: number;
  /**
   * Distinguishes the process from a later one with the same pid. Empty where the system does not report a start time.
   */
  readonly startedAt: string;
  /** The name of the owner's run folder. */
  readonly runFolder?: string;
  /** The path at which the owner has locked the directory. In a copy, it leads to the original. */
  readonly directory?: string;
}

/** Replaces the file atomically, with one that names this process. */
export function writeOwner(runFolderPath: string): void {
  const { dir: directory, base: runFolder } = path.parse(path.resolve(runFolderPath));
  const owner: Owner = { pid: process.pid, startedAt: startOf(process.pid), runFolder, directory };
  const fresh = path.join(runFolderPath, LOCK_FILE);
  writeFileSync(fresh, JSON.stringify(owner), { mode: 0o644 });
  retryIfHeldSync(() => renameSync(fresh, path.join(directory, LOCK_FILE)));
}

/** Removes the file, if it names this run folder. */
export function removeOwner(directory: string, runFolder: string): void {
  try {
    if (readOwner(directory)?.runFolder !== runFolder) return;
    retryIfHeldSync(() => unlinkSync(path.join(directory, LOCK_FILE)), BRIEF_WAIT_MS_MAX);
  } catch {
    // The next owner replaces it.
  }
}

/** Returns undefined if the file cannot be read, or is malformed. */
export function readOwner(directory: string): Owner | undefined {
  try {
    const owner = JSON.parse(readFileSync(path.join(directory, LOCK_FILE), 'utf8')) as Partial<Owner>;
    return {
      pid: Number(owner.pid) || 0,
      startedAt: owner.startedAt ?? '',
      ...(isRunFolderName(owner.runFolder) && { runFolder: owner.runFolder }),
      ...(typeof owner.directory === 'string' && { directory: owner.directory }),
    };
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return undefined;
  }
}

/** Whether a process with the owner's id and start time is visible from here. */
export function isVisible(owner: Owner): boolean {
  if (owner.pid <= 0) return false;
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
