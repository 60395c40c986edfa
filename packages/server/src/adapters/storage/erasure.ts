/**
 * Erases the WAL and the state of a data directory. Stateless. Invariant: the node records name {@link ERASED_LOG}
 * before the first file is removed and until the new files exist, so that a start completes an interrupted erasure.
 */
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { retryIfHeld } from '@kvorum/client/held-files/internal';
import { namesIn } from './subdirectories.ts';
import { STORAGE_FILE } from './set-aside.ts';
import { syncDirectory } from './sync-directory.ts';
import type { KnownLog } from './write-ahead-log/recovery.ts';

/** No WAL has the id 0. */
export const ERASED_LOG: KnownLog = { id: 0, sequence: 1 };

export async function removeReplicaFiles(directory: string): Promise<void> {
  for (const part of ['log', 'state'].map((name) => path.join(directory, name))) {
    for (const name of namesIn(part).filter((each) => STORAGE_FILE.test(each)))
      await retryIfHeld(() => rm(path.join(part, name), { force: true }));
    syncDirectory(part);
  }
}
