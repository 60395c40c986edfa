/**
 * Commits the writes of single records in a bucket with indexes. A client runs its writes of one record in call order,
 * as it does without indexes.
 */
import type { ClientScope } from '../../calls/client-scope.ts';
import type { Commit } from '../../keys/writes/commit.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import { commitIndexed } from './commit-indexed.ts';
import { DirectPuts } from './direct-puts.ts';
import { IndexedRecords } from './indexed-records.ts';
import type { UpdateQueue } from './update-queue.ts';

/** Returns the way to commit a command that writes the record with this stored key. */
export type CommitOf = (key: string) => Commit;

export function indexedWrites(scope: ClientScope, updates: UpdateQueue, indexes: BucketIndexes): CommitOf {
  const direct = new DirectPuts(scope.context, indexes);
  return (key) => {
    const commit = commitIndexed(scope, new IndexedRecords().add(indexes, indexes.format.shortKey(key)), direct);
    return (command, options, convert) =>
      updates.run(key, options, (callOptions) => commit(command, { ...options, ...callOptions }, convert));
  };
}
