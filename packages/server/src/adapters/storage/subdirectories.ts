/**
 * The subdirectories of a data directory. Each may be a mount point, or a symbolic link to a directory on another disk.
 */
import { existsSync, lstatSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import path from 'node:path';
import { DirectoryUnusable } from './directory-unusable.ts';

export const SUBDIRECTORIES = ['records', 'log', 'state'];

/** What file systems and operating systems put on an empty volume. No hidden file holds data of Kvorum. */
const SYSTEM_NAME = /^(?:\..*|lost\+found|System Volume Information|\$RECYCLE\.BIN|[Dd]esktop\.ini|Thumbs\.db)$/;

/** Lists a directory, without the names that an empty volume has. A missing directory counts as empty. */
export function namesIn(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory).filter((name) => !SYSTEM_NAME.test(name)) : [];
}

export function isLink(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

/** Throws {@link DirectoryUnusable} unless every subdirectory is missing or a directory of its own. */
export function checkSubdirectories(directory: string): void {
  const subdirectoriesByInode = new Map<string, string>();
  for (const subdirectory of SUBDIRECTORIES.map((name) => path.join(directory, name))) {
    const stats = statSync(subdirectory, { bigint: true, throwIfNoEntry: false });
    if (stats === undefined) {
      if (!isLink(subdirectory)) continue;
      throw refusal(
        `${subdirectory} is a link to ${readlinkSync(subdirectory)}, which does not exist`,
        'Mount its volume, or correct the link',
      );
    }
    if (!stats.isDirectory()) throw refusal(`${subdirectory} is not a directory`, 'Move it away');
    const inode = `${stats.dev}:${stats.ino}`;
    const twin = subdirectoriesByInode.get(inode);
    // The subdirectories use the same file names, and would overwrite each other. Some network file systems report
    // inode 0 for all files.
    if (twin !== undefined && stats.ino !== 0n)
      throw refusal(`${twin} and ${subdirectory} are the same directory`, 'Give each a directory of its own');
    subdirectoriesByInode.set(inode, subdirectory);
  }
}

function refusal(cause: string, remedy: string): DirectoryUnusable {
  return new DirectoryUnusable(`${cause}; nothing was changed. ${remedy}`);
}

/** For the refusal of a directory that has data: a sentence about its empty subdirectories, or '' if there are none. */
export function mountAdvice(directory: string): string {
  const empty = SUBDIRECTORIES.map((name) => path.join(directory, name)).filter(isEmptyDirectory);
  if (empty.length === 0) return '';
  const subject = `${empty.join(' and ')} ${empty.length === 1 ? 'is' : 'are'}`;
  return `${subject} empty: if a volume belongs there, mount it and start again. `;
}

/** Returns false for a directory that is missing or cannot be read. */
export function isEmptyDirectory(directory: string): boolean {
  try {
    return existsSync(directory) && namesIn(directory).length === 0;
  } catch {
    return false;
  }
}
