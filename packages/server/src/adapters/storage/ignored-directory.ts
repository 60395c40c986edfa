import { existsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { makeDirectory } from './sync-directory.ts';

/** The pattern also matches the file that holds it. */
const IGNORE_EVERYTHING = '# Created by Kvorum, to keep this data out of Git.\n*\n';

/**
 * Like {@link makeDirectory}, but a new directory gets a `.gitignore` that hides it from Git. An existing directory may
 * be the user's, and gets none.
 * @internal
 */
export function makeIgnoredDirectory(directory: string): void {
  const isNew = !existsSync(directory);
  makeDirectory(directory);
  if (!isNew) return;
  try {
    writeFileSync(path.join(directory, '.gitignore'), IGNORE_EVERYTHING, { flag: 'wx', mode: 0o600, flush: true });
  } catch (error) {
    // Another process has created the directory at the same moment.
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
}
