/** Erases purged changes from the closed segments of a history, some segments at a time. Stateless. */
import type { ApplyContext } from '../state-machine.ts';
import type { HistoryTable } from './history-table.ts';
import { SegmentCursor } from './segment.ts';

const STEP_BYTES = 512 * 1024;
/** The least size that a segment counts as, because of its lookup. */
const SEGMENT_BYTES_MIN = 4096;

/** The segments that these steps visit, newest first from below the number `end`. Throws `COLD`. */
export function segmentsToSweep(history: HistoryTable, end: number, steps: number): Uint8Array[] {
  const found: Uint8Array[] = [];
  for (let number = end - 1, bytes = 0; bytes < steps * STEP_BYTES; number -= 1) {
    const segment = history.segment(number);
    if (segment === undefined) break;
    found.push(segment.bytes);
    bytes += Math.max(segment.bytes.length, SEGMENT_BYTES_MIN);
  }
  return found;
}

/** Returns the `end` of the next step, or 0 if no segment below it is stored. */
export function sweepSegments(history: HistoryTable, end: number, steps: number, context: ApplyContext): number {
  for (const bytes of segmentsToSweep(history, end, steps)) {
    end -= 1;
    context.workBytes += bytes.length;
    let copy: Uint8Array | undefined;
    for (const change = new SegmentCursor(bytes); change.next(true);)
      if (!change.isErased && history.isPurged(change)) {
        copy ??= history.editSegment(end) as Uint8Array;
        change.eraseIn(copy);
        if (change.ordinal >= 0 && history.defersIn(end)) history.previous.erase(end, change.ordinal);
      }
  }
  return end > history.summary.firstStored ? end : 0;
}
