/**
 * Migrates the folders node-1..3 of release ffc11a1 into n1..n3. The old folders are only read.
 *
 * 1. The old data is restored into a new cluster under `migrating/`, on ports that no client knows.
 * 2. That cluster is stopped and renamed to `migrated/`. This rename is the commit point.
 * 3. Its folders are moved into place.
 *
 * After a crash, the next run discards `migrating/` and finishes moving `migrated/`, before any server starts on
 * n1..n3. The outcome is recorded inside n1..n3, so removing those folders repeats the migration.
 */
import { createReadStream, existsSync } from 'node:fs';
import { mkdtemp, readdir, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { retryIfHeld } from '@kvorum/client/held-files/internal';
import type { Client } from '@kvorum/client';
import { ClusterNeverFormed, migrate, MigrationError } from '@kvorum/migrate';
import type { DataDirectory } from '@kvorum/server';
import { claimDirectory, DirectoryInUse, makeDirectory, syncDirectory } from '@kvorum/server';
import { COMMITTED_FOLDER, NODE_FOLDERS, oldFoldersIn } from './folders.ts';

const STAGING_FOLDER = 'migrating';

/** The names and contents of the files that record the outcome. */
const MARKERS = {
  MIGRATED: 'This cluster was migrated from the folders node-1..3.\n',
  NOT_MIGRATED: 'This cluster had keys of its own, so the folders node-1..3 were not migrated into it.\n',
};
type Marker = keyof typeof MARKERS;

export interface MigrationHost {
  /** Runs the cluster in `directory` on ports chosen by the system, until `use` settles. */
  withCluster<T>(directory: string, use: (client: Client) => Promise<T>): Promise<T>;
  notify(message: string): void;
}

export async function migrateOldFolders(directory: string, host: MigrationHost): Promise<void> {
  const lock = lockAgainstOtherRuns(directory);
  try {
    await publishCommitted(directory, host);
    if (hasMarker(directory, 'MIGRATED')) return;
    if (await hasKeysOfItsOwn(directory, host)) {
      host.notify(
        `node-1..3 in ${directory} hold data of release 0.0, which is not served because n1..n3 have keys of their own. ` +
          'To serve it instead, move n1..n3 elsewhere and start again; ' +
          'to export it, run there: kvorum migrate node-1 node-2 node-3 --out kvorum.backup',
      );
      return;
    }
    await stageAndCommit(directory, host);
    await publishCommitted(directory, host);
  } catch (error) {
    if (error instanceof ClusterNeverFormed) return;
    if (!(error instanceof MigrationError)) throw error;
    const advice = `To leave an old folder out, move it out of ${directory}`;
    throw new Error(`the data of release 0.0 cannot be migrated: ${error.message}. ${advice}`, { cause: error });
  } finally {
    await discardStaging(directory).finally(() => lock.release());
  }
}

function lockAgainstOtherRuns(directory: string): DataDirectory {
  try {
    return claimDirectory(directory);
  } catch (error) {
    if (!(error instanceof DirectoryInUse)) throw error;
    throw new Error(
      `${directory} is in use by another "kvorum local" that is migrating it; use that one, or stop it first`,
      { cause: error },
    );
  }
}

/** Release b16603c ignored the old folders and formed a new cluster beside them, which may have been used since. */
async function hasKeysOfItsOwn(directory: string, host: MigrationHost): Promise<boolean> {
  if (hasMarker(directory, 'NOT_MIGRATED')) return true;
  if (!NODE_FOLDERS.some((name) => existsSync(path.join(directory, name)))) return false;
  if ((await host.withCluster(directory, (client) => client.count())) === 0) return false;
  await writeMarker(directory, 'NOT_MIGRATED');
  return true;
}

async function stageAndCommit(directory: string, host: MigrationHost): Promise<void> {
  await discardStaging(directory);
  makeDirectory(path.join(directory, STAGING_FOLDER));
  // A new name each time, because the servers of a killed run may still be shutting down.
  const staged = await mkdtemp(path.join(directory, STAGING_FOLDER, 'cluster-'));
  syncDirectory(path.dirname(staged));
  const backup = `${staged}.backup`;
  const keys = await migrate(oldFoldersIn(directory), backup);
  host.notify(`Migrating ${keys} keys of release 0.0 from node-1..3 in ${directory}; those folders are kept`);
  await host.withCluster(staged, (client) => client.restore(() => createReadStream(backup)));
  await writeMarker(staged, 'MIGRATED');
  syncDirectory(staged);
  await move(staged, path.join(directory, COMMITTED_FOLDER));
  syncDirectory(directory);
}

/** Can be repeated after an interruption at any point. Folders that are in the way are set aside, never deleted. */
async function publishCommitted(directory: string, host: MigrationHost): Promise<void> {
  const committed = path.join(directory, COMMITTED_FOLDER);
  if (!existsSync(committed)) return;
  const names = await readdir(committed);
  const taken = names.filter((name) => existsSync(path.join(directory, name)));
  if (taken.length > 0) {
    const aside = await mkdtemp(path.join(directory, 'replaced-'));
    syncDirectory(directory);
    for (const name of taken) await move(path.join(directory, name), path.join(aside, name));
    syncDirectory(aside);
    host.notify(`The previous folders ${taken.join(', ')} were moved to ${aside}`);
  }
  for (const name of names) await move(path.join(committed, name), path.join(directory, name));
  await retryIfHeld(() => rmdir(committed));
  syncDirectory(directory);
}

function move(from: string, to: string): Promise<void> {
  return retryIfHeld(() => rename(from, to));
}

function discardStaging(directory: string): Promise<void> {
  return retryIfHeld(() => rm(path.join(directory, STAGING_FOLDER), { recursive: true, force: true }));
}

function hasMarker(directory: string, marker: Marker): boolean {
  return NODE_FOLDERS.some((name) => existsSync(path.join(directory, name, marker)));
}

async function writeMarker(directory: string, marker: Marker): Promise<void> {
  for (const name of NODE_FOLDERS) {
    await writeFile(path.join(directory, name, marker), MARKERS[marker], { mode: 0o600, flush: true });
    syncDirectory(path.join(directory, name));
  }
}
