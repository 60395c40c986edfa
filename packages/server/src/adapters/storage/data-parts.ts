/**
 * The subdirectories of a data directory. Each may be a mount point, or a symbolic link to a directory on another disk.
 */
import { existsSync, lstatSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import path from 'node:path';
import { DirectoryUnusable } from './directory-unusable.ts';

export const DATA_PARTS = ['records', 'log', 'state'];

/** What file systems and operating systems put on an empty volume. No hidden file holds data of Kvorum. */
const SYSTEM_NAME = /^(?:\..*|lost\+found|System Volume Information|\$RECYCLE\.BIN|[Dd]esktop\.ini|Thumbs\.db)$/;

/** Lists a directory, without the names that an empty volume has. A missing directory counts as empty. */
export function namesIn(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory).filter((name) => !SYSTEM_NAME.test(name)) : [];
}

export function isLink(file: string): boolean {
  return lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() === true;
}

/** Throws {@link DirectoryUnusable} unless every part is missing or a directory of its own. */
export function checkParts(directory: string): void {
  const partsByInode = new Map<string, string>();
  for (const part of DATA_PARTS.map((name) => path.join(directory, name))) {
    const stats = statSync(part, { bigint: true, throwIfNoEntry: false });
    if (stats === undefined) {
      if (!isLink(part)) continue;
      throw refusal(
        `${part} is a link to ${readlinkSync(part)}, which does not exist`,
        'Mount its volume, or correct the link',
      );
    }
    if (!stats.isDirectory()) throw refusal(`${part} is not a directory`, 'Move it away');
    const inode = `${stats.dev}:${stats.ino}`;
    const twin = partsByInode.get(inode);
    // The parts use the same file names, and would overwrite each other. Some network file systems report inode 0 for
    // all files.
    if (twin !== undefined && stats.ino !== 0n)
      throw refusal(`${twin} and ${part} are the same directory`, 'Give each a directory of its own');
    partsByInode.set(inode, part);
  }
}

function refusal(cause: string, remedy: string): DirectoryUnusable {
  return new DirectoryUnusable(`${cause}; nothing was changed. ${remedy}`);
}

/** For the refusal of a directory that has data: a sentence about its empty parts, or '' if there are none. */
export function mountAdvice(directory: string): string {
  const empty = DATA_PARTS.map((name) => path.join(directory, name)).filter(isEmptyDirectory);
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
