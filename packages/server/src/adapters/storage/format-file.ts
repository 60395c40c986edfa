/**
 * The FORMAT file, which holds the format number of a data directory as text. It is checked before anything else is
 * opened, so that the files of another version are never misread.
 */
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { releaseOf } from '@kvorum/common/internal';
import { UnknownFormat } from '../../core/index.ts';
import { FIRST_RELEASED_FORMAT, NEWEST_VERSION, PREVIOUS_VERSION } from '../../core/layout/cluster-version.ts';
import { checkSubdirectories, SUBDIRECTORIES, mountAdvice, namesIn } from './subdirectories.ts';
import { DirectoryUnusable } from './directory-unusable.ts';
import { holdsLmdbFiles, migrationAdvice } from './lmdb-directory.ts';
import { syncDirectory } from './sync-directory.ts';
import { isOutOfSpace } from './system-error.ts';

/** The format of the data directory. It increases whenever the previous version could not read what this one writes. */
export const DATA_FORMAT = NEWEST_VERSION.dataFormat;

/** The first format whose state may have value files. */
export const VALUE_FILES_FORMAT = 6;

const NAME = 'FORMAT';
const FRESH_NAME = 'FORMAT.new';
const LENGTH_MAX = 20;

/** The format of a whole directory is unreleased or newer. The message includes the next step. */
export class UnknownDirectoryFormat extends UnknownFormat {
  constructor(directory: string, found: number) {
    super(`the data directory ${directory}`, found, DATA_FORMAT);
    const [cause, remedy] =
      found > DATA_FORMAT
        ? [`A newer version has used it, release ${releaseOf(NEWEST_VERSION.number + 1)} or later`, 'or a later one']
        : ['That format was never released and has no migration', 'and copy the keys into a new cluster'];
    this.message += ` and back to ${FIRST_RELEASED_FORMAT} (this is release ${releaseOf(NEWEST_VERSION.number)}). ${cause}: start the version of Kvorum that wrote it, ${remedy}`;
    if (holdsLmdbFiles(directory))
      this.message += `. If ${NAME} was written by hand, remove it: ${migrationAdvice(directory)}`;
  }
}

/**
 * Throws {@link UnknownDirectoryFormat}, or {@link DirectoryUnusable} for data that needs migration. Writes nothing.
 */
export function refuseOtherFormats(directory: string): void {
  const found = declaredFormat(directory);
  if (found !== undefined && (found < FIRST_RELEASED_FORMAT || found > DATA_FORMAT)) {
    throw new UnknownDirectoryFormat(directory, found);
  }
  // A supported number proves nothing here: release b16603c advised operators to write one.
  if (holdsLmdbFiles(directory)) throw new DirectoryUnusable(migrationAdvice(directory));
}

/**
 * Returns a format that this version reads, or undefined for a directory without data. Throws like
 * {@link refuseOtherFormats}, and {@link DirectoryUnusable} if the format cannot be determined.
 */
export function readDataFormat(directory: string): number | undefined {
  refuseOtherFormats(directory);
  checkSubdirectories(directory);
  const found = declaredFormat(directory);
  const file = path.join(directory, NAME);
  if (found !== undefined || (!existsSync(file) && dataFilesIn(directory).length === 0)) return found;
  const fault = existsSync(file)
    ? 'is corrupt: it does not contain a number'
    : 'is missing, but the directory contains data';
  // Without its records the node would start as a new one, on top of whatever the other files are.
  const remedy = hasNodeRecords(directory)
    ? `Copy ${NAME} from another node of the same cluster, or from a copy of this directory`
    : 'This version of Kvorum does not recognise the contents; start the version that wrote them';
  throw new DirectoryUnusable(`${file} ${fault}. ${remedy}`);
}

/** Undefined if the file is missing or holds no number. */
function declaredFormat(directory: string): number | undefined {
  const text = readIfThere(path.join(directory, NAME))?.trim() ?? '';
  return text.length <= LENGTH_MAX && /^\d+$/.test(text) ? Number(text) : undefined;
}

/** Returns the relative paths of the files in all parts. Empty parts, such as new mount points, have none. */
function dataFilesIn(directory: string): string[] {
  return SUBDIRECTORIES.flatMap((part) => namesIn(path.join(directory, part)).map((name) => `${part}/${name}`));
}

export function hasNodeRecords(directory: string): boolean {
  return namesIn(path.join(directory, 'records')).some((name) => name.startsWith('journal-'));
}

function readIfThere(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * Gives a new directory the previous release's format, because its node may join a cluster that can still be rolled
 * back. Throws {@link DirectoryUnusable}, or {@link UnknownFormat} for a directory of another version.
 */
export function checkDataFormat(directory: string): void {
  if (readDataFormat(directory) === undefined) {
    refuseWrongLevel(directory);
    writeFormat(directory, PREVIOUS_VERSION.dataFormat);
  } else if (!hasNodeRecords(directory)) refuseOrphanedFiles(directory);
}

/** A path one level above or below a node's data looks like a new directory. */
function refuseWrongLevel(directory: string): void {
  const parent = SUBDIRECTORIES.includes(path.basename(directory)) ? [path.dirname(directory)] : [];
  const nearby = [...parent, ...namesIn(directory).map((name) => path.join(directory, name))];
  const meant = nearby.find(
    (each) => holdsLmdbFiles(each) || (existsSync(path.join(each, NAME)) && hasNodeRecords(each)),
  );
  if (meant === undefined) return;
  throw new DirectoryUnusable(
    `${directory} is not a data directory, but ${meant} is; nothing was changed. Name that one with --data-dir, or choose an empty directory`,
  );
}

/**
 * Throws if a directory without node records holds data. Without its records a node starts as a new one. So the
 * directory may hold only the leftovers of an interrupted first start.
 */
function refuseOrphanedFiles(directory: string): void {
  const files = dataFilesIn(directory);
  // WAL recovery refuses an unknown log that has commits, and a state cannot have keys without such commits.
  const hasLog = files.some((file) => file.startsWith('log/segment-'));
  const expected = hasLog ? /^(?:log\/segment-\d+|state\/(?:journal|table)-\d+|\w+\/fresh)$/ : /^log\/fresh$/;
  const orphan = files.find((file) => !expected.test(file));
  if (orphan === undefined) return;
  throw new DirectoryUnusable(
    `the data directory ${directory} holds ${orphan} but no node records, so a new node would start on top of other data; ` +
      `nothing was changed. ${mountAdvice(directory)}Put the complete directory back, or replace the node: start it with an empty --data-dir and --replace NODE`,
  );
}

/** Locks out the binaries that read only lower formats. Never lowers the format. */
export function raiseDataFormat(directory: string, format: number): void {
  if ((declaredFormat(directory) ?? 0) >= format) return;
  try {
    writeFormat(directory, format);
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    overwriteFormat(directory, format);
  }
}

function writeFormat(directory: string, format: number): void {
  const fresh = path.join(directory, FRESH_NAME);
  writeSynced(fresh, 'w', `${format}\n`);
  retryIfHeldSync(() => renameSync(fresh, path.join(directory, NAME)));
  syncDirectory(directory);
}

/**
 * Changes the format on a full disk, which must not stop a running node. The file keeps its length and its one sector,
 * so a crash leaves the old or the new number.
 */
function overwriteFormat(directory: string, format: number): void {
  const file = path.join(directory, NAME);
  retryIfHeldSync(() => rmSync(path.join(directory, FRESH_NAME), { force: true }));
  writeSynced(file, 'r+', String(format).padEnd(statSync(file).size, '\n'));
}

function writeSynced(file: string, flags: 'w' | 'r+', text: string): void {
  const descriptor = retryIfHeldSync(() => openSync(file, flags, 0o600));
  try {
    writeFileSync(descriptor, text);
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
