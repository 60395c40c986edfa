/**
 * The entry that a put event describes. It holds copies, so it does not retain the frame of the event. A mirror keeps
 * its entries, so their text is not stored.
 */
import { withKeyText, withLazyText, withText } from '../../calls/boundary/results.ts';
import type { MirrorEntry, WatchPutEvent } from './watch.ts';
import { storedValueOf } from '../../calls/boundary/large-redis-values.ts';

export function entryOf(event: WatchPutEvent): MirrorEntry {
  const { key, version } = event;
  if (event.isLargeRedisValue !== true) return withKeyText(withLazyText({ key, value: event.value, version }));
  return withKeyText(withText({ key, value: new Uint8Array(storedValueOf(event)), version }));
}
