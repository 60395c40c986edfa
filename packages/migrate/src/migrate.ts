/**
 * Converts the data directories of a stopped ffc11a1 cluster into a backup, streaming one group at a time.
 */
import type { BackupEntry } from '@kvorum/client/core';
import { encodeBackupBlock } from '@kvorum/client/core';
import { PAGE_KEYS_MAX } from '@kvorum/common';
import { checkDirectory, lmdbFilesOf } from './check-directory.ts';
import { MigrationError, reading } from './errors.ts';
import { readNodeRecords, readStoredLog } from './legacy/stored-log.ts';
import { readStoredState } from './legacy/stored-state.ts';
import { LmdbFile } from './lmdb/lmdb-file.ts';
import { checkOutput, writeOutput } from './output-file.ts';
import { recoverGroup } from './recover-group.ts';
import type { StoppedCluster } from './stopped-cluster.ts';
import { assembleCluster } from './stopped-cluster.ts';

/** A block of entries ends once it has this many bytes. */
const PAGE_BYTES = 512 * 1024;

/** Writes the backup to `out` and returns its number of keys. Rejects with MigrationError. Never changes the input. */
export async function migrate(directories: readonly string[], out: string, signal?: AbortSignal): Promise<number> {
  for (const directory of directories) checkDirectory(directory);
  checkOutput(out, directories);
  const files: LmdbFile[] = [];
  const open = (name: string): LmdbFile => {
    const file = new LmdbFile(name);
    files.push(file);
    return file;
  };
  try {
    const nodes = directories.map((directory) => {
      const [logFile, stateFile] = lmdbFilesOf(directory);
      const log = open(logFile);
      return { directory, log, state: open(stateFile), ...reading(logFile, () => readNodeRecords(log)) };
    });
    const cluster = assembleCluster(nodes);
    let keys = 0;
    const chunks = function* (): Generator<Uint8Array> {
      keys = yield* encodeBackup(cluster);
      checkUnmodified(files);
    };
    await writeOutput(out, chunks(), signal);
    return keys;
  } catch (error) {
    // A file that changes while it is read can look corrupt.
    checkUnmodified(files);
    throw error;
  } finally {
    for (const file of files) file.close();
  }
}

/** Detects a server that its LOCK file does not reveal, such as one in another container. */
function checkUnmodified(files: readonly LmdbFile[]): void {
  const file = files.find(({ wasModified }) => wasModified);
  if (file === undefined) return;
  throw new MigrationError(`${file.path} is in use: it changed while being read; stop every node of the cluster first`);
}

/** Returns the number of keys. */
function* encodeBackup({ clusterId, groups }: StoppedCluster): Generator<Uint8Array, number> {
  yield encodeBackupBlock({ type: 'begin', clusterId, madeMs: Date.now() });
  let total = 0;
  for (const { id, nodes } of groups) {
    const replicas = nodes.map(({ directory, log, state }) => ({
      directory,
      log: reading(log.path, () => readStoredLog(log, id)),
      state: readStoredState(state, id, groups.length),
    }));
    const { revision, entries } = recoverGroup(id, replicas);
    yield encodeBackupBlock({ type: 'group', group: id });
    let keys = 0;
    for (const page of paginate(entries)) {
      keys += page.length;
      yield encodeBackupBlock({ type: 'entries', entries: page });
    }
    yield encodeBackupBlock({ type: 'group-end', revision, keys });
    total += keys;
  }
  yield encodeBackupBlock({ type: 'end', groups: groups.length, keys: total });
  return total;
}

function* paginate(entries: Iterable<BackupEntry>): Generator<BackupEntry[]> {
  let page: BackupEntry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    page.push(entry);
    bytes += entry.key.length + entry.value.length;
    if (page.length < PAGE_KEYS_MAX && bytes < PAGE_BYTES) continue;
    yield page;
    page = [];
    bytes = 0;
  }
  if (page.length > 0) yield page;
}
