/**
 * The entry that a put event describes. It holds copies, so it does not retain the frame of the event. A mirror keeps
 * its entries, so their text is not stored.
 */
import { withKeyText, withLazyText } from '../calls/results.ts';
import type { MirrorEntry, WatchPutEvent } from './watch.ts';

export function entryOf({ key, value, version }: WatchPutEvent): MirrorEntry {
  return withKeyText(withLazyText({ key, value, version }));
}
