/**
 * Erases the WAL and the state of a data directory. Stateless. Invariant: the node records name {@link ERASED_LOG}
 * before the first file is removed and until the new files exist, so that a start completes an interrupted erasure.
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { namesIn } from './data-parts.ts';
import { STORAGE_FILE } from './set-aside.ts';
import { syncDirectory } from './sync-directory.ts';
import type { KnownLog } from './write-ahead-log/recovery.ts';

/** No WAL has the id 0. */
export const ERASED_LOG: KnownLog = { id: 0, sequence: 1 };

export function removeReplicaFiles(directory: string): void {
  for (const part of ['log', 'state'].map((name) => path.join(directory, name))) {
    for (const name of namesIn(part)) if (STORAGE_FILE.test(name)) rmSync(path.join(part, name));
    syncDirectory(part);
  }
}
