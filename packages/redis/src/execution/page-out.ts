/**
 * Moves collections from their keys into pages, for a request that is too large while they are whole values. Each moves in its own
 * transaction, which changes nothing that a command could show. Stateless.
 */
import { HIDDEN_KEYS_VERSION } from '@kvorum/common/internal';
import type { Reads } from '../data/draft-host.ts';
import { isHiddenKey } from '../data/names.ts';
import type { Collection } from '../data/value.ts';
import { largeCollectionIn, Writes } from '../data/writes.ts';
import { RESULT_BYTES_MAX } from '../limits.ts';
import type { Store } from './store.ts';

/** Whole values below this total are not what makes a request too large. */
const WORTHWHILE_BYTES = 32 * 1024;

/** Returns whether a collection of `reads` has moved, so that the request may fit now. */
export async function pageOut(store: Store, reads: Reads): Promise<boolean> {
  const layout = await store.services.cluster.ready();
  const whole = [...reads].flatMap(([key, stored]) =>
    stored && !isHiddenKey(key) && largeCollectionIn(stored.value) ? [{ key, ...stored }] : [],
  );
  const bytes = whole.reduce((sum, { value }) => sum + value.length, 0);
  if (bytes < WORTHWHILE_BYTES || layout.clusterVersion < HIDDEN_KEYS_VERSION) return false;
  // New pages need no read.
  const host = { reads, layout, resultBytesMax: RESULT_BYTES_MAX, fetch: () => undefined };
  let hasMoved = false;
  for (const { key, value, version } of whole) {
    const writes = new Writes({ ...host, pageCache: new Map() });
    writes.addAsPages(key, largeCollectionIn(value) as Collection, 'keep');
    const changed = await store.commit([[key, version]], writes.finish(), store.parts.newReservation(), layout);
    hasMoved ||= changed.length === 0;
  }
  return hasMoved;
}
