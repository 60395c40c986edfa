/**
 * Moves the log and the state of a data directory out of the way, without copying anything. A part that is a mount
 * point or a symbolic link stays where it is, so that the node keeps using that disk: its files move into a folder
 * inside it.
 */
import { existsSync, readdirSync } from 'node:fs';
import { rename, rm, rmdir } from 'node:fs/promises';
import path from 'node:path';
import { retryIfHeld } from '@kvorum/client/held-files/internal';
import { isLink, namesIn } from './subdirectories.ts';
import { makeDirectory, syncDirectory } from './sync-directory.ts';

/**
 * The log comes first: without it the node refuses to start, however much of the state is left after an interruption.
 */
const PARTS = ['log', 'state'];

/** The files of a log or an LSM tree. A volume may hold others. */
export const STORAGE_FILE = /^(?:(?:segment|journal|table|values)-\d+|fresh)$/;

/** The folder in each part that keeps a damaged node's files while it rebuilds. */
const REBUILD_FOLDER = 'damaged-rebuild';

/** Returns the folders that now hold the files. */
export async function setPartsAside(directory: string): Promise<string[]> {
  const parts = PARTS.map((name) => path.join(directory, name)).filter((part) => existsSync(part));
  const name = unusedName('damaged', [directory, ...parts]);
  const common = path.join(directory, name);
  makeDirectory(common);
  const inside: string[] = [];
  for (const part of parts) if (!(await moveDirectory(part, common))) inside.push(await moveFiles(part, name));
  const isUsed = readdirSync(common).length > 0;
  if (isUsed) syncDirectory(common);
  else await retryIfHeld(() => rmdir(common));
  syncDirectory(directory);
  return isUsed ? [common, ...inside] : inside;
}

/** Sets the files of a running server aside. The parts stay in place, because the server watches them. */
export async function setAsideForRebuild(directory: string): Promise<void> {
  for (const part of PARTS) await moveFiles(path.join(directory, part), REBUILD_FOLDER);
}

export async function discardRebuildFolders(directory: string): Promise<void> {
  for (const part of PARTS.map((name) => path.join(directory, name))) {
    const folder = path.join(part, REBUILD_FOLDER);
    if (!existsSync(folder)) continue;
    await retryIfHeld(() => rm(folder, { recursive: true, force: true }));
    syncDirectory(part);
  }
}

/** The folders with the data that a repair or a removal has set aside, relative to the data directory. */
export function setAsideFolders(directory: string): string[] {
  return ['', ...PARTS].flatMap((part) =>
    namesIn(path.join(directory, part))
      .filter((name) => /^(?:damaged|removed)-/.test(name))
      .map((name) => path.join(part, name)),
  );
}

export function unusedName(prefix: string, parents: readonly string[]): string {
  for (let number = 1; ; number += 1) {
    const name = `${prefix}-${number}`;
    if (!parents.some((parent) => existsSync(path.join(parent, name)))) return name;
  }
}

/** Returns false for a symbolic link or a mount point. */
async function moveDirectory(part: string, into: string): Promise<boolean> {
  if (isLink(part)) return false;
  try {
    await retryIfHeld(() => rename(part, path.join(into, path.basename(part))));
    return true;
  } catch (error) {
    // Only the attempt reveals a bind mount, which may have the device number of its parent.
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EBUSY' || code === 'EXDEV') return false;
    throw error;
  }
}

/**
 * Returns the new folder. Oldest first, so that an interruption never leaves an older log or journal that looks
 * complete.
 */
async function moveFiles(part: string, name: string): Promise<string> {
  const folder = path.join(part, name);
  makeDirectory(folder);
  const files = namesIn(part).filter((file) => STORAGE_FILE.test(file));
  for (const file of files.sort()) await retryIfHeld(() => rename(path.join(part, file), path.join(folder, file)));
  syncDirectory(folder);
  syncDirectory(part);
  return folder;
}
