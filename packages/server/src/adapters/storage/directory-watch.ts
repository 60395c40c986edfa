/**
 * Notices that the data directory of a running server was removed, emptied, replaced or unmounted. Writes to open files
 * still succeed then, but a restart would not find them.
 *
 * State: the inode of each part when the watch began. Invariant: at most one check is in flight, so a hung disk costs
 * one thread.
 */
import { statSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { SUBDIRECTORIES } from './subdirectories.ts';
import { DirectoryUnusable } from './directory-unusable.ts';
import { systemErrorOf } from './system-error.ts';

/**
 * The error codes that mean that a path is gone. Any other, such as a lack of file descriptors, says nothing about the
 * directory.
 */
const GONE_CODES = ['ENOENT', 'ENOTDIR', 'ESTALE'];

/** The names of the files that the parts append to. Each part has one at all times. */
const APPENDED_NAME = /^(?:segment|journal)-/;

/**
 * Watches for the removal of the data directory. Call this once the storage is open. It calls `onGone` at most once.
 * `isErasing` tells whether the server itself is emptying the parts. `onIntact` is called after every other check.
 */
export function watchDirectory(
  directory: string,
  intervalMs: number,
  onGone: (error: DirectoryUnusable) => void,
  isErasing = (): boolean => false,
  onIntact = (): void => undefined,
): void {
  const parts = SUBDIRECTORIES.map((name) => path.join(directory, name));
  const inodes = parts.map((part) => statSync(part, { bigint: true }).ino);
  const check = async (): Promise<void> => {
    for (const [at, part] of parts.entries()) {
      const fate = isErasing() ? undefined : await fateOf(part, inodes[at]);
      if (fate === undefined || isErasing()) continue;
      return onGone(
        new DirectoryUnusable(
          `the data directory is gone: ${part} was ${fate} while the server ran, so the server stops. If the directory was moved or ` +
            'unmounted, put it back and start again; otherwise start with an empty --data-dir and --replace NODE. ' +
            'If that leaves no majority, "kvorum cluster status" names the way out; without another replica, restore a backup',
        ),
      );
    }
    onIntact();
    timer.refresh();
  };
  const timer = setTimeout(() => void check(), intervalMs).unref();
}

async function hasOpenFile(part: string): Promise<boolean> {
  return (await readdir(part)).some((name) => APPENDED_NAME.test(name));
}

async function fateOf(part: string, inode: bigint | undefined): Promise<string | undefined> {
  try {
    if ((await stat(part, { bigint: true })).ino !== inode) return 'replaced';
    // A listing may miss both the old and the new file of a rotation, so only a second one counts.
    return (await hasOpenFile(part)) || (await hasOpenFile(part)) ? undefined : 'emptied';
  } catch (error) {
    return GONE_CODES.includes(systemErrorOf(error).code ?? '') ? 'removed' : undefined;
  }
}
