/**
 * The entry that a put event describes. It holds copies, so it does not retain the frame of the event.
 */
import { withKeyText, withText } from '../results.ts';
import type { MirrorEntry, WatchPutEvent } from './watch.ts';

export function entryOf({ key, value, version }: WatchPutEvent): MirrorEntry {
  return withKeyText(withText({ key, value, version }));
}
