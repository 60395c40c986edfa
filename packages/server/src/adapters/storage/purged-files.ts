/**
 * Erases purged values from the files of a data directory. State: the number of steps that the last erasure has
 * finished.
 */
import { CorruptRecord } from '../../core/index.ts';
import type { PurgedFiles } from '../../core/storage/disposal.ts';
import { NoRoom } from './disk-room.ts';
import { setAsideFolders } from './set-aside.ts';
import type { Storages } from './storages.ts';

export function purgedFiles(
  directory: string,
  storages: Pick<Storages, 'purgeSteps' | 'awaitsReaders' | 'scrubber'>,
  onFailure: (error: Error) => void,
): PurgedFiles {
  let finished = 0;
  const eraseFrom = async (first: number): Promise<void> => {
    for (finished = first; finished < storages.purgeSteps.length; finished += 1)
      await storages.purgeSteps[finished]?.();
  };
  return {
    erase: (done, isRetry) =>
      void eraseFrom(isRetry ? finished : 0).then(
        () => done(true),
        (error: Error) => {
          if (error instanceof CorruptRecord) storages.scrubber.onDamage(error);
          else if (!(error instanceof NoRoom)) return onFailure(error);
          done(false);
        },
      ),
    awaitsReaders: () => storages.awaitsReaders(),
    setAsideFolders: () => setAsideFolders(directory),
  };
}
