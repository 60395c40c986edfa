/**
 * Refuses a path that is not the data directory of a stopped ffc11a1 node, and says what it is instead.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { runningOwner } from '@kvorum/server';
import { MigrationError, OMIT_CORRUPT, reading } from './errors.ts';

/** The server opens these formats itself. Lower ones were never released. */
const SERVER_FORMATS = { min: 4, max: 5 };

export function lmdbFilesOf(directory: string): readonly [log: string, state: string] {
  return [path.join(directory, 'log', 'data.mdb'), path.join(directory, 'state', 'data.mdb')];
}

export function checkDirectory(directory: string): void {
  const problem = reading(directory, () => findProblem(directory));
  if (problem !== undefined) throw new MigrationError(`${directory} ${problem}`);
}

function findProblem(directory: string): string | undefined {
  const found = statSync(directory, { throwIfNoEntry: false });
  if (found?.isDirectory() !== true) {
    return `${found === undefined ? 'does not exist' : 'is not a directory'}; name the --data-dir of each node`;
  }
  const format = readFormat(directory);
  if (!hasLmdbFile(directory)) return format === undefined ? describeUnknown(directory) : describeFormat(format);
  // Release b16603c advised operators to write its format here. Formats 1 to 3 kept other records in LMDB.
  if (format !== undefined && (format < SERVER_FORMATS.min || format > SERVER_FORMATS.max)) {
    return `${describeFormat(format)}, or remove its FORMAT file if that was written by hand`;
  }
  const owner = runningOwner(directory);
  if (owner !== undefined) return `is in use by process ${owner}; stop every node of the cluster first`;
  const missing = lmdbFilesOf(directory).find((file) => statSync(file, { throwIfNoEntry: false })?.isFile() !== true);
  return missing && `is corrupt: ${missing} is missing; ${OMIT_CORRUPT}`;
}

function hasLmdbFile(directory: string): boolean {
  return lmdbFilesOf(directory).some((file) => existsSync(file));
}

function readFormat(directory: string): number | undefined {
  if (!readdirSync(directory).includes('FORMAT')) return undefined;
  const text = readFileSync(path.join(directory, 'FORMAT'), 'utf8').trim();
  return /^\d{1,20}$/.test(text) ? Number(text) : undefined;
}

function describeUnknown(directory: string): string {
  const nested = readdirSync(directory)
    .map((name) => path.join(directory, name))
    .filter(hasLmdbFile);
  if (nested.length > 0) return `is not a data directory; name the data directories in it: ${nested.join(', ')}`;
  return 'is not a data directory of release 0.0: it has no log/data.mdb; name the --data-dir of each old node';
}

function describeFormat(format: number): string {
  if (format > SERVER_FORMATS.max)
    return `has format ${format}, which a newer version of Kvorum wrote; use that version`;
  if (format >= SERVER_FORMATS.min) return `has format ${format} and needs no migration; start "kvorum server" on it`;
  return `has format ${format}, which was never released; export the keys with the development build that wrote it`;
}
