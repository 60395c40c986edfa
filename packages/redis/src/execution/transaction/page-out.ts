/**
 * Moves collections from their keys into pages, for a request that is too large while they are whole values. Each moves
 * in its own transaction, which changes only its version. Stateless.
 */
import type { Version } from '@kvorum/common';
import { TRANSACTION_READ_BYTES_MAX } from '@kvorum/common';
import { EXTENDED_TRANSACTION_BYTES_MAX } from '@kvorum/common/internal';
import type { Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';
import type { Change, Reads } from '../../data/draft-host.ts';
import { isHiddenKey } from '../../data/names.ts';
import type { Collection } from '../../data/value.ts';
import { decodeLink } from '../../data/value.ts';
import { largeCollectionIn, Writes } from '../../data/writes.ts';
import { RESULT_BYTES_MAX } from '../../limits.ts';
import { ignoreOutage } from '../../services/cluster/own-cluster.ts';
import type { Store } from './store.ts';

interface WholeCollection {
  readonly key: string;
  readonly value: string;
  readonly version: Version;
}

/**
 * Moves the collections that make a request too large. `changes` are those that the request could not commit. Returns
 * the steps to run again, or undefined if no collection has moved or the cluster has failed.
 */
export async function pageOut(
  store: Store,
  steps: readonly Step[],
  reads: Reads,
  changes: readonly Change[],
): Promise<Step[] | undefined> {
  let pagedSteps: Step[] | undefined;
  try {
    const layout = await store.services.cluster.ready();
    // New pages need no read.
    const host = { reads, layout, resultBytesMax: RESULT_BYTES_MAX, fetch: () => undefined };
    for (const { key, value, version } of collectionsToMove(reads, changes, store.budget.bytesMax)) {
      const writes = new Writes({ ...host, pageCache: new Map() });
      writes.addAsPages(key, largeCollectionIn(value) as Collection, 'keep');
      await store.commit([[key, version]], writes.finish(), store.parts.newReservation(), (committed) => {
        pagedSteps = (pagedSteps ?? steps).map((step) => keepWatching(step, key, version, committed.version));
      });
    }
  } catch (cause) {
    return ignoreOutage(cause);
  }
  return pagedSteps;
}

/** Returns the step with a WATCH that the move of this key does not break. */
function keepWatching(step: Step, key: string, before: Version, after: Version): Step {
  if (!isRequest(step) || step.watched?.get(key) !== before) return step;
  return { ...step, watched: new Map(step.watched).set(key, after) };
}

/**
 * Returns the collections to move. A move ends a collection's history, so collections move only if they are too large
 * to read, or if the writes would fit without them.
 */
function collectionsToMove(reads: Reads, changes: readonly Change[], budgetBytes: number): WholeCollection[] {
  const collections: WholeCollection[] = [];
  for (const [key, stored] of reads) {
    if (stored && !isHiddenKey(key) && largeCollectionIn(stored.value)) collections.push({ key, ...stored });
  }
  const areTooLargeToRead = bytesOf(collections) > Math.min(budgetBytes, TRANSACTION_READ_BYTES_MAX) / 2;
  if (areTooLargeToRead) return collections;
  const puts = changes.filter((change) => change.type === 'put');
  const putKeys = new Set(puts.map(({ key }) => key));
  const written = collections.filter(({ key }) => putKeys.has(key));
  // A collection that outgrows its value writes its pages, which are up to three times as large.
  const hasOutgrown = written.some(({ key }) => puts.some((put) => put.key === key && decodeLink(put.value)));
  if (hasOutgrown) return written;
  const otherBytes = bytesOf(puts) - bytesOf(written);
  return otherBytes <= EXTENDED_TRANSACTION_BYTES_MAX ? written : [];
}

function bytesOf(entries: readonly Pick<WholeCollection, 'key' | 'value'>[]): number {
  return entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
}
