/**
 * Disposes of the files of a node that was removed from its cluster. Stateless.
 */
import { copyFileSync, linkSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { retryIfHeldSync } from '@kvorum/client/held-files/internal';
import type { Logger } from '@kvorum/common';
import type { Disposal } from '../../core/storage/disposal.ts';
import { SUBDIRECTORIES, namesIn } from './subdirectories.ts';
import { STORAGE_FILE, unusedName } from './set-aside.ts';
import type { Storages } from './storages.ts';
import { syncDirectory, syncPathBlocking } from './sync-directory.ts';
import { systemErrorOf } from './system-error.ts';

/** Holds the copy until it is complete, so that a crash leaves no `removed-N` with files missing. */
const PARTIAL_COPY = 'removed-partial';

export function fileDisposal(
  directory: string,
  storages: Pick<Storages, 'purge'>,
  logger: Logger,
  onFailure: (error: Error) => void,
): Disposal {
  return {
    setAside: () => {
      const copy = path.join(directory, unusedName('removed', [directory]));
      const risk = 'this node was removed, and its data may hold writes that the cluster has lost';
      try {
        copyAtomically(directory, copy);
      } catch (error) {
        const cause = `cannot set it aside in ${copy}: ${systemErrorOf(error).message}`;
        const remedy = 'the node keeps it and retries; make room, or move the data directory away and restart the node';
        logger.error(`${risk}; ${cause}; ${remedy}`, { event: 'data.kept' });
        return false;
      }
      logger.warn(`${risk}; it is set aside in ${copy}, which you can delete`, { event: 'data.set-aside' });
      return true;
    },
    purge: () => {
      const onErased = (): void => logger.info('the replicas of this node are erased', { event: 'data.erased' });
      storages.purge().then(onErased, onFailure);
    },
  };
}

function copyAtomically(directory: string, copy: string): void {
  const partial = path.join(directory, PARTIAL_COPY);
  const discard = (): void => retryIfHeldSync(() => rmSync(partial, { recursive: true, force: true }));
  discard();
  try {
    copyDataDirectory(directory, partial);
    retryIfHeldSync(() => renameSync(partial, copy));
  } finally {
    discard();
  }
  syncDirectory(directory);
}

/** Synchronous, so that no compaction replaces a journal or its tables meanwhile. */
function copyDataDirectory(directory: string, copy: string): void {
  mkdirSync(copy, { mode: 0o700 });
  for (const part of SUBDIRECTORIES) {
    const [from, to] = [path.join(directory, part), path.join(copy, part)];
    mkdirSync(to, { mode: 0o700 });
    for (const name of namesIn(from).filter((each) => STORAGE_FILE.test(each) && each !== 'fresh'))
      keepFile(path.join(from, name), path.join(to, name));
    syncDirectory(to);
  }
  keepFile(path.join(directory, 'FORMAT'), path.join(copy, 'FORMAT'));
  syncDirectory(copy);
}

/**
 * The bytes of a table or a value file that has hard links never change, so a hard link keeps them without taking disk
 * space.
 */
function keepFile(from: string, to: string): void {
  try {
    if (/^(?:table|values)-/.test(path.basename(from))) return linkSync(from, to);
  } catch {
    // The part is on another volume, or the file system has no links.
  }
  copyFileSync(from, to);
  retryIfHeldSync(() => syncPathBlocking(to, 'r+'));
}
