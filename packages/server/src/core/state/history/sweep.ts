/**
 * Erases purged changes from the closed segments of a history, some segments at a time. Stateless.
 *
 * A purged change loses its values. From cluster version 9, it also loses its key, unless that key still exists and is
 * no index entry. The files have the name of such a key anyway, and the revert of a prefix must report that it cannot
 * restore the key. A key that a split has moved may exist in another group, so it stays until the purging client has
 * looked it up, and sends `purge-names`.
 */
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import type { PurgeNamesCommand } from '@kvorum/common/internal';
import { hasRule, isEntryKey } from '@kvorum/common/internal';
import { overlap } from '../../storage/cold-read.ts';
import type { ApplyContext } from '../state-machine.ts';
import type { HistoryTable } from './history-table.ts';
import { SegmentCursor } from './segment.ts';

const STEP_BYTES = 512 * 1024;
/** The least size that a segment counts as, because of its lookup. */
const SEGMENT_BYTES_MIN = 4096;
/** The size that the lookup of a purged key counts as. */
const LOOKUP_BYTES = 256;

interface Swept {
  readonly history: HistoryTable;
  readonly keys: { get(key: Uint8Array): object | undefined };
}

/**
 * Returns the segments that these steps visit, newest first from below the number `end`, and the map keys of their
 * purged keys that may still exist. Throws `COLD`.
 */
export function planSweep(
  { history, keys }: Swept,
  end: number,
  steps: number,
  { header }: ApplyContext,
): { segments: Uint8Array[]; present: Set<string> } {
  const segments: Uint8Array[] = [];
  const purged = new Set<string>();
  const present = new Set<string>();
  for (let number = end - 1, bytes = 0; bytes + LOOKUP_BYTES * purged.size < steps * STEP_BYTES; number -= 1) {
    const segment = history.segment(number);
    if (segment === undefined) break;
    segments.push(segment.bytes);
    bytes += Math.max(segment.bytes.length, SEGMENT_BYTES_MIN);
    if (!hasRule(header, 'purgedNames')) continue;
    for (const change = new SegmentCursor(segment.bytes); change.next();)
      if (history.isInPurgedRange(change) && !isEntryKey(change.key))
        (history.hasMoved(change) ? present : purged).add(bytesToMapKey(change.key));
  }
  overlap(purged, (name) => keys.get(mapKeyToBytes(name)) && present.add(name));
  return { segments, present };
}

/** Returns the `end` of the next step, or 0 if no segment below it is stored. */
export function sweepSegments(swept: Swept, end: number, steps: number, context: ApplyContext): number {
  const { history } = swept;
  const { segments, present } = planSweep(swept, end, steps, context);
  const erasesNames = hasRule(context.header, 'purgedNames');
  for (const bytes of segments) {
    end -= 1;
    context.workBytes += bytes.length;
    let copy: Uint8Array | undefined;
    for (const change = new SegmentCursor(bytes); change.next(true);) {
      if (change.isForgotten) continue;
      const isDue = history.isInPurgedRange(change) || (erasesNames && history.isPurgedEntry(change));
      const losesKey = erasesNames && isDue && !present.has(bytesToMapKey(change.key));
      if (!losesKey && (!isDue || change.isErased)) continue;
      copy ??= history.editSegment(end) as Uint8Array;
      eraseValues(history, end, change, copy);
      if (losesKey) change.forgetIn(copy);
    }
  }
  return end > history.summary.firstStored ? end : 0;
}

/** Erases the keys and values of those listed changes that are purged. */
export function purgeNames(
  history: HistoryTable,
  { segment, offsets }: PurgeNamesCommand,
  context: ApplyContext,
): void {
  const bytes = history.editSegment(segment);
  if (bytes === undefined) return;
  context.workBytes += bytes.length;
  const listed = new Set(offsets);
  for (const change = new SegmentCursor(bytes); change.next();) {
    if (!listed.has(change.start) || !history.hasMoved(change) || !history.isPurged(change)) continue;
    eraseValues(history, segment, change, bytes);
    change.forgetIn(bytes);
  }
}

function eraseValues(history: HistoryTable, segment: number, change: SegmentCursor, copy: Uint8Array): void {
  change.eraseIn(copy);
  if (change.ordinal >= 0 && history.defersIn(segment)) history.previous.erase(segment, change.ordinal);
}
