/**
 * The failed trials that searches have kept. Each is a JSON file of its own, so concurrent searches can share a folder,
 * and deleting the file forgets the find.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Trial } from './trial.ts';
import { idOf } from './trial.ts';

/** Relative to the repository's root; ignored by git. */
export const FINDS_FOLDER = 'reports/search';
const EXTENSION = '.json';

export interface Find {
  readonly trial: Trial;
  readonly commit: string;
  /** The command that repeats the trial. */
  readonly replay: string;
  readonly complaints: readonly string[];
}

/** Renames a complete file into place, so that a killed search leaves no partial find. */
export function keepFind(folder: string, find: Find): void {
  const file = join(folder, `${idOf(find.trial)}${EXTENSION}`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${file}.next`, `${JSON.stringify(find, undefined, 2)}\n`);
  renameSync(`${file}.next`, file);
}

export function keptIds(folder: string): string[] {
  const files = existsSync(folder) ? readdirSync(folder).filter((name) => name.endsWith(EXTENSION)) : [];
  return files.map((name) => name.slice(0, -EXTENSION.length)).sort();
}

/** Returns undefined if the file does not hold the find with this id. */
export function readFind(folder: string, id: string): Find | undefined {
  try {
    const find = JSON.parse(readFileSync(join(folder, `${id}${EXTENSION}`), 'utf8')) as Find;
    return idOf(find.trial) === id ? find : undefined;
  } catch {
    return undefined;
  }
}
