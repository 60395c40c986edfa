import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { makeDirectory } from './sync-directory.ts';

/** The pattern also matches the file that holds it. */
const IGNORE_EVERYTHING = '# Created by Kvorum, to keep this data out of Git.\n*\n';

/** Like {@link makeDirectory}, but Git ignores a new directory. An existing one may be the user's. */
export function makeIgnoredDirectory(directory: string): void {
  const isNew = !existsSync(directory);
  makeDirectory(directory);
  if (isNew) hideFromGit(directory);
}

/**
 * Adds a `.gitignore` to a directory that has none. The data does not need the file, so a failure is ignored.
 * @internal
 */
export function hideFromGit(directory: string): void {
  try {
    writeFileSync(path.join(directory, '.gitignore'), IGNORE_EVERYTHING, { flag: 'wx', mode: 0o600, flush: true });
  } catch {
    // The file exists, or the directory has a fault that the first write of data reports.
  }
}
