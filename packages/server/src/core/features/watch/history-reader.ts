/**
 * Reads a target's changes from a group's durable history, for the subscriptions whose cursors the ring no longer
 * reaches. One read visits one segment, so a subscription that catches up takes turns with the others, and holds
 * nothing but its place.
 *
 * State: one prefetch for the whole group, and the readers that wait for it.
 */
import type { Arena, KeyRange, Version, WatchEnd } from '@kvorum/common';
import { Writer } from '@kvorum/common';
import { mark } from '../../support/marks.ts';
import type { HistoryView } from '../../state/history/history-view.ts';
import type { Segment } from '../../state/history/segment.ts';
import { SegmentCursor } from '../../state/history/segment.ts';
import { Prefetcher } from '../../storage/prefetcher.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';
import type { Batch, FeedReader } from './feed.ts';
import { purgedAt } from './feed.ts';
import { CHANGE_COST, REPLY_COST } from './work.ts';

/**
 * The first change above a subscription's cursor is in a segment from `low` to `high`. Reads narrow that down by
 * bisection.
 */
export interface HistoryPlace {
  low: number;
  high: number;
}

export interface HistoryRead {
  readonly range: KeyRange;
  readonly from: Version;
  /** The ring has the changes above this revision. */
  readonly through: Version;
  readonly bytesMax: number;
}

export class HistoryReader {
  readonly #prefetcher: Prefetcher;
  readonly #waiting = new Set<FeedReader>();

  constructor(storage: Pick<AppliedStateStorage, 'prefetch'>) {
    this.#prefetcher = new Prefetcher(storage, () => {
      const readers = [...this.#waiting];
      this.#waiting.clear();
      for (const reader of readers) reader.wake(0);
    });
  }

  /** The reader is to be woken when the load in flight has completed. */
  wait(reader: FeedReader): void {
    this.#waiting.add(reader);
  }

  leave(reader: FeedReader): void {
    this.#waiting.delete(reader);
  }

  /**
   * Returns undefined if the history lacks a change above `from`. A batch may end where it began, and have only moved
   * `place`.
   */
  read(
    history: HistoryView,
    place: HistoryPlace,
    read: HistoryRead,
    arena: Arena,
  ): Batch | WatchEnd | 'cold' | undefined {
    const { from, through } = read;
    if (from < history.floor || history.hasGapAfter(read.range, from)) return undefined;
    mark('watch-from-history');
    const { spans, openNumber } = history;
    const at = spans.findIndex((span) => span.through > from);
    const span = spans[at];
    if (span === undefined) return emptyBatch(from, through, 0);
    const last = (spans[at + 1]?.first ?? openNumber + 1) - 1;
    place.low = Math.max(place.low, span.first);
    place.high = Math.max(place.low, Math.min(place.high, last));
    const number = Math.floor((place.low + place.high) / 2);
    const found = this.#prefetcher.read(() => ({ segment: history.segment(number) }));
    if (found === undefined) return 'cold';
    const { segment } = found;
    if (segment === undefined) return undefined;
    if (segment.through <= from) place.low = number + 1;
    else if (number > place.low) place.high = number;
    else {
      const batch = batchOf(segment, history, read, arena);
      if ('type' in batch) return batch;
      place.low = batch.to >= segment.through && number < openNumber ? number + 1 : number;
      place.high = place.low;
      return batch;
    }
    return emptyBatch(from, from, segment.bytes.length);
  }
}

function emptyBatch(from: Version, to: Version, readBytes: number): Batch {
  return { from, to, changes: new Uint8Array(), count: 0, cost: REPLY_COST + readBytes, isHeld: false };
}

/**
 * Whole revisions, up to the one that reaches `bytesMax`. Stops before a pending change of the target, and ends at a
 * purged one. A change that has lost its key may be one of any target.
 */
function batchOf(segment: Segment, history: HistoryView, read: HistoryRead, arena: Arena): Batch | WatchEnd {
  const { range, from, bytesMax } = read;
  const writer = new Writer();
  let to = Math.min(segment.through, read.through);
  let [seen, count, isHeld] = [0, 0, false];
  for (const change = new SegmentCursor(segment.bytes); change.next(true) && change.revision <= to;) {
    seen += 1;
    if (change.revision <= from) continue;
    if (change.isForgotten) return purgedAt(change.revision);
    if (change.isVoid || !change.isIn(range) || !history.belongsTo(change)) continue;
    isHeld = history.isPending(change.revision);
    if (isHeld) to = change.revision - 1;
    else if (history.isPurged(change)) return purgedAt(change.revision);
    else {
      writer.part(segment.bytes, change.start, change.end);
      count += 1;
      if (writer.length >= bytesMax) to = change.revision;
    }
  }
  const cost = REPLY_COST + segment.bytes.length + seen * CHANGE_COST;
  return { from, to, changes: writer.finish(arena), count, cost, isHeld };
}
