/** Removes the directory of a first start that has failed before its cluster was formed. */
import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import { runningOwner } from '@kvorum/server';
import { noteMissingDirectories } from '@kvorum/server/internal';
import { NODE_FOLDERS } from './folders.ts';

/** Call it before the directory is created, and its result after the servers have stopped. The result never throws. */
export function noteFirstStart(directory: string): () => void {
  if (existsSync(directory)) return () => undefined;
  const removeDirectories = noteMissingDirectories(directory);
  const folders = NODE_FOLDERS.map((name) => path.join(directory, name));
  return () => {
    try {
      // A cluster takes no write before all its first nodes have started.
      const mayHoldData = folders.every((folder) => existsSync(path.join(folder, 'FORMAT')));
      // Another run may have begun at the same moment.
      if (mayHoldData || folders.some((folder) => runningOwner(folder) !== undefined)) return;
      for (const folder of folders) retryIfHeldSync(() => rmSync(folder, { recursive: true, force: true }));
      removeDirectories();
    } catch {
      // The next start accepts what is left.
    }
  };
}
