/**
 * Claims the directory of an embedded server. An application's path is easily wrong, so unlike `kvorum server` this
 * accepts only a directory that is new, empty or Kvorum's.
 */
import { realpathSync, statSync } from 'node:fs';
import path from 'node:path';
import { KvorumError } from '@kvorum/common';
import { ACCESS_FILE, directoryIdOf } from '@kvorum/common/internal';
import type { DataDirectory } from '../adapters/storage/data-directory.ts';
import { claimIgnoredDirectory, DirectoryInUse, runningOwner } from '../adapters/storage/data-directory.ts';
import { namesIn } from '../adapters/storage/subdirectories.ts';
import { isOutOfDescriptors } from '../adapters/storage/descriptors.ts';
import { UNSEEN_OWNER } from '../adapters/storage/directory-lock.ts';
import { hasNodeRecords, readDataFormat } from '../adapters/storage/format-file.ts';
import { holdsLmdbFiles } from '../adapters/storage/lmdb-directory.ts';
import { readOwner } from '../adapters/storage/lock-file.ts';
import type { RunFolder } from '../adapters/storage/run-folder.ts';
import { restrictionBehind } from '../adapters/storage/system-error.ts';

/** What a first start writes before FORMAT. */
const FIRST_FILES = /^(?:LOCK(?:\.\d+\..+)?|FORMAT\.new|NEW)$/;
/** The folders in the directory of `kvorum local`. */
const LOCAL_FOLDERS = ['n1', 'n2'];

/** Its path is the real one. */
export interface ClaimedDirectory extends DataDirectory {
  readonly id: string;
  readonly runFolder: RunFolder;
}

export function claimForEmbedding(directory: string): ClaimedDirectory {
  refuseForeign(directory);
  try {
    const claimed = claimIgnoredDirectory(directory);
    return {
      ...claimed,
      // The native call fails on some volumes of Windows, such as RAM disks.
      path: realpathSync(directory),
      id: directoryIdOf(statSync(directory, { bigint: true })),
    };
  } catch (error) {
    throw error instanceof DirectoryInUse ? inUse(directory) : error;
  }
}

function refuseForeign(directory: string): void {
  const names = list(directory);
  // Another server may be writing FORMAT, so it is read only if the listing has it.
  const isKvorums = names.includes('FORMAT') || (names.length > 0 && looksLikeData(directory));
  if (isKvorums && readDataFormat(directory) !== undefined) return;
  if (LOCAL_FOLDERS.every((name) => names.includes(name))) {
    throw unusable(
      directory,
      'it holds the nodes of "kvorum local"; run that command and open its kvorum:// URL, or name another directory',
    );
  }
  const foreign = names.find((name) => !FIRST_FILES.test(name));
  if (foreign !== undefined)
    throw unusable(
      directory,
      `it holds ${JSON.stringify(foreign)} and is no Kvorum data directory; name a new or empty one`,
    );
}

function looksLikeData(directory: string): boolean {
  return hasNodeRecords(directory) || holdsLmdbFiles(directory);
}

function list(directory: string): string[] {
  try {
    return namesIn(directory);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOTDIR') throw unusable(directory, 'it is a file; name a directory');
    if (isOutOfDescriptors(error)) throw error;
    const cause = restrictionBehind(error)?.cause ?? code;
    throw unusable(
      directory,
      `it cannot be read (${cause}); run the program as its owner, or name a directory that this user may read and write`,
    );
  }
}

function unusable(directory: string, causeAndRemedy: string): KvorumError {
  return new KvorumError('bad-request', `${directory} cannot be opened: ${causeAndRemedy}`);
}

function inUse(directory: string): KvorumError {
  const pid = runningOwner(directory);
  const owner = pid === undefined ? UNSEEN_OWNER : `process ${pid}`;
  const { runFolder } = readOwner(directory) ?? {};
  // Release 0.7 has left only a pid, which only Linux tells from that of a later process.
  const mayBeReused = runFolder === undefined && process.platform !== 'linux';
  const ifReused = mayBeReused ? '. If that process is no Kvorum server, delete the file LOCK' : '';
  const access = runFolder === undefined ? 'ENOENT' : errorOf(path.join(directory, runFolder, ACCESS_FILE));
  if (access === 'EACCES') {
    return new KvorumError(
      'unavailable',
      `${directory} is in use by ${owner}, which runs as another user; stop it, or run this program as that user`,
    );
  }
  const cause =
    access === undefined
      ? 'which open() has started, but which does not answer; if it is paused or its disk hangs, resume or stop it; two machines cannot share a directory'
      : 'which does not share it; if that is "kvorum server" or "kvorum local", stop it or open its kvorum:// URL';
  return new KvorumError(
    'unavailable',
    `${directory} is in use by ${owner}, ${cause}. ` +
      `If the directory was copied while it was open, close the original and copy it again${ifReused}`,
  );
}

/** Returns the error code if this user cannot reach the file. */
function errorOf(file: string): string | undefined {
  try {
    statSync(file);
    return undefined;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code;
  }
}
