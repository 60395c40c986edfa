/**
 * Recognises a data directory of release ffc11a1, which kept its log and state in LMDB. The current storage engine
 * would ignore those files and start empty.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { releaseOf } from '@kvorum/common/internal';
import { NEWEST_VERSION } from '../../core/layout/cluster-version.ts';

const LMDB_FILES = ['log/data.mdb', 'state/data.mdb', 'log/lock.mdb', 'state/lock.mdb'];

export function holdsLmdbFiles(directory: string): boolean {
  return LMDB_FILES.some((name) => existsSync(path.join(directory, name)));
}

export function migrationAdvice(directory: string): string {
  const advice =
    `the data directory ${directory} holds LMDB data of release 0.0, which must be migrated for release ${releaseOf(NEWEST_VERSION.number)}; nothing was changed. ` +
    `Stop every node and run: kvorum migrate ${shellQuote(directory)} OTHER_NODE_DIRS... --out kvorum.backup ` +
    '(then start a new cluster on empty directories and run: kvorum client restore kvorum.backup)';
  if (!existsSync(path.join(directory, 'records'))) return advice;
  return `${advice}. A later release formed a second cluster here; to start that one, copy the directory without its *.mdb files`;
}

function shellQuote(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
