import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, statSync } from 'node:fs';
import path from 'node:path';
import { pooledCalls } from './file-calls.ts';

/**
 * On Windows, fsync of a directory fails with EPERM. NTFS journals changes to names in order, and they become durable
 * with the next flush of a file that was created or renamed.
 */
export function canSyncDirectories(): boolean {
  return process.platform !== 'win32';
}

/**
 * Makes the creation and renaming of files in the directory durable, no later than any write that follows.
 * @internal
 */
export function syncDirectory(directory: string): void {
  if (canSyncDirectories()) syncPathBlocking(directory, 'r');
}

/**
 * The error codes of a parent that cannot be synced: this user may not read it, or its file system is read-only or
 * special.
 */
const CANNOT_SYNC_PARENT = ['EACCES', 'EPERM', 'EROFS', 'EINVAL', 'ENOTSUP', 'ENOSYS'];

/**
 * Creates a private directory and its missing ancestors, and syncs each in its parent. An existing directory is synced
 * too, because its creator may have been killed first. `mkdir` with `recursive` would report a quota as ENOENT, and
 * never returns below /proc.
 * @internal
 */
export function makeDirectory(directory: string): void {
  const parent = path.dirname(directory);
  if (parent !== directory && !existsSync(parent)) makeDirectory(parent);
  try {
    if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true) mkdirSync(directory, { mode: 0o700 });
  } catch (error) {
    // Another process may have created it meanwhile.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST' || !statSync(directory).isDirectory()) throw error;
  }
  try {
    syncDirectory(parent);
  } catch (error) {
    if (!CANNOT_SYNC_PARENT.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}

export function syncPathBlocking(target: string, flags: 'r' | 'r+'): void {
  const descriptor = openSync(target, flags);
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Opens a file or directory only to fsync it. */
export async function syncPath(target: string, flags: 'r' | 'r+', calls = pooledCalls): Promise<void> {
  const handle = await calls.open(target, flags);
  await handle.sync().finally(() => handle.close());
}
