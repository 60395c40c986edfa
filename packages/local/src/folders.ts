/**
 * The folders in the directory of a local cluster. Apart from migration.ts, so that a normal start does not load it.
 */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';

export const NODE_FOLDERS = ['n1', 'n2', 'n3'];

/** The folders of the nodes that can be added from the dashboard. */
export const ADDED_FOLDERS = ['n4', 'n5', 'n6', 'n7'];

/** Holds a completely migrated cluster until its folders have been moved into place. */
export const COMMITTED_FOLDER = 'migrated';

/** Returns the paths of the folders of release ffc11a1 that hold more than a server.log. */
export function oldFoldersIn(directory: string): string[] {
  return ['node-1', 'node-2', 'node-3']
    .map((name) => path.join(directory, name))
    .filter((folder) => existsSync(folder) && readdirSync(folder).some((name) => name === 'log' || name === 'state'));
}

/** Whether a server of any release has run in the directory. */
export function hasCluster(directory: string): boolean {
  return mayNeedMigration(directory) || NODE_FOLDERS.some((name) => existsSync(path.join(directory, name, 'FORMAT')));
}

export function mayNeedMigration(directory: string): boolean {
  return oldFoldersIn(directory).length > 0 || existsSync(path.join(directory, COMMITTED_FOLDER));
}
