/**
 * Keeps other users out of the data. The server creates private files, but an archive, Git or an image may have given
 * them other modes. The directory itself may be the user's or a mount point, and keeps its mode.
 */
import { chmodSync, statSync } from 'node:fs';
import path from 'node:path';
import { SUBDIRECTORIES } from '../adapters/storage/subdirectories.ts';
import { setAsideFolders } from '../adapters/storage/set-aside.ts';
import { LOG_FILES } from './log-file.ts';

const OWNER_BITS = 0o700;
const OTHERS_BITS = 0o077;

/** Windows has no such modes, and reports the owner's for everybody. */
export function isOpenToOthers(mode: number): boolean {
  return process.platform !== 'win32' && (mode & OTHERS_BITS) !== 0;
}

export function makeDataPrivate(directory: string): void {
  for (const name of [...SUBDIRECTORIES, ...setAsideFolders(directory), ...LOG_FILES]) {
    const file = path.join(directory, name);
    const stats = statSync(file, { throwIfNoEntry: false });
    if (stats === undefined || !isOpenToOthers(stats.mode)) continue;
    try {
      chmodSync(file, stats.mode & OWNER_BITS);
    } catch {
      // The file's owner has shared it with this user, or the file system has fixed modes.
    }
  }
}
