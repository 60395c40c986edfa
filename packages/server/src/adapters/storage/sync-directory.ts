import { closeSync, fsyncSync, openSync } from 'node:fs';
import { pooledCalls } from './file-calls.ts';

/**
 * On Windows, fsync of a directory fails with EPERM. NTFS journals changes to names in order, and they become durable with the
 * next flush of a file that was created or renamed.
 */
export function canSyncDirectories(): boolean {
  return process.platform !== 'win32';
}

/**
 * So that a file that was made or renamed in it is there after a power failure if what is written after it is.
 * @internal
 */
export function syncDirectory(directory: string): void {
  if (canSyncDirectories()) syncPathBlocking(directory, 'r');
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
