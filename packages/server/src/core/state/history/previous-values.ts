/**
 * The previous values that changes have deferred. From cluster version 5, a change that has not read its key stores no
 * previous value in its segment; the flush that overwrites the key stores it here.
 *
 * 1. A flush writes one list of values per segment. The nth deferred change of a segment has the nth value. Replicas
 *    flush at different times, but the lists depend only on the log.
 * 2. The size of a deferred value is unknown when its change is applied. So the leader adds the size of one span's
 *    lists to each entry's header, and all replicas count it from that entry on.
 * 3. A span can thus outgrow the budget. It then stays while the newer spans take under half of the budget, and all
 *    spans fit the _ceiling_, which is the budget under a hold.
 * 4. One flush stores at most the ceiling, newest values first, and the leader trims the spans that did not fit.
 * 5. Whether a flush overflows depends on its timing, so a rise of the ceiling must not save a span that another
 *    replica has stored only in part. A rise therefore closes the segment, and the former ceiling still applies to
 *    earlier values.
 *
 * Under cluster version 4, a change reads its previous value when it is applied. Puts in an entry that a leader of
 * release 0.4 has marked as busy, and removals of leased keys, keep none.
 *
 * State: what has happened since the last flush, the same for the flush in flight, and the size of each span's values.
 * Invariant: a deferred change's previous value is stored here no later than the change itself; until then the keys'
 * table still has it.
 */
import { FRAME_BYTES_MAX } from '@kvorum/common';
import type { Flush, RecordSpan } from '../../storage/record-span.ts';
import { spansOf } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { DEFERRED_BYTES_MAX } from '../batch.ts';
import type { KeyTable } from '../key-value/key-table.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import { encodeRecord, SIDE_RECORD, sideKinds, storedRecord } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import type { Pending } from './previous-flush.ts';
import { PreviousFlush } from './previous-flush.ts';
import type { Part, Previous } from './previous-records.ts';
import { decodeEntry, decodePart, ERASED_ENTRY, HEAD, isPartKey, partKey } from './previous-records.ts';

/** Reads the previous values of one segment, until the state changes. */
export interface PreviousReader {
  /** The bytes that it has read. */
  readonly bytes: number;
  /** Returns a previous value. `ordinal` counts the segment's deferred changes. Throws `COLD`. */
  get(ordinal: number): Previous;
}

/**
 * The limit on the previous values that a flush carries: `factor` times the size of its keys, but at least `bytesMin`.
 */
const HELD = { factor: 1.5, bytesMin: 512 * 1024 };

const sizesRecord: RecordKind<ReadonlyMap<number, number>> = {
  prefix: [SIDE_RECORD, sideKinds.previousSizes],
  what: (group) => `the sizes of the previous values of group ${group}`,
  write: (writer, sizes) =>
    void writer.list(
      [...sizes].sort(([a], [b]) => a - b),
      (w, [span, bytes]) => w.uint(span).uint(bytes),
    ),
  read: (reader) => new Map(reader.list(FRAME_BYTES_MAX, (r) => [r.uint(), r.uint(DEFERRED_BYTES_MAX)] as const)),
};

const nothingPending = (): Pending => ({ runs: [], erased: new Map(), removed: [], ceilings: new Map() });

export class PreviousValues implements Table {
  /** The first retained segment and the largest size that the history can be allowed. The history sets both. */
  firstSegment = 0;
  ceiling = 0;
  /** A copy of the stored sizes, from which the history deletes each span once the log has counted its size. */
  uncounted: Map<number, number>;
  readonly #place: GroupStorage;
  readonly #keys: KeyTable;
  #spanBytes: ReadonlyMap<number, number>;
  #pending = nothingPending();
  #flushing: { readonly pending: Pending; readonly flush: PreviousFlush } | undefined;

  constructor(place: GroupStorage, keys: KeyTable) {
    this.#place = place;
    this.#keys = keys;
    this.#spanBytes = storedRecord(place, sizesRecord, '') ?? new Map();
    this.uncounted = new Map(this.#spanBytes);
  }

  /** Notes the next change whose previous value the keys' table keeps. */
  defer(segment: number, span: number, ordinal: number): void {
    const { runs } = this.#pending;
    const last = runs.length === 0 ? undefined : runs[runs.length - 1];
    if (last?.segment === segment) last.count += 1;
    else runs.push({ segment, span, ordinal, place: last === undefined ? 0 : last.place + last.count, count: 1 });
  }

  erase(segment: number, ordinal: number): void {
    const { erased } = this.#pending;
    erased.set(segment, (erased.get(segment) ?? new Set<number>()).add(ordinal));
  }

  remove(segment: number): void {
    this.#pending.removed.push(segment);
  }

  /** Called before the ceiling rises. The present one still applies to the values of the segments below this one. */
  keepCeilingBelow(segment: number): void {
    const { ceilings } = this.#pending;
    ceilings.set(segment, Math.min(this.ceiling, ceilings.get(segment) ?? Infinity));
  }

  readerOf(segment: number): PreviousReader {
    const { group, storage } = this.#place;
    const parts = new Map<number, Part | undefined>();
    const partOf = (number: number): Part | undefined => {
      if (parts.has(number)) return parts.get(number);
      const record = storage.get(group, partKey(segment, number));
      reader.bytes += record?.length ?? 0;
      return parts.set(number, record && decodePart(group, record)).get(number);
    };
    const storedEntry = (ordinal: number): Uint8Array | undefined => {
      const head = partOf(HEAD);
      for (const [number, count] of head?.counts.entries() ?? []) {
        if (ordinal < count) return partOf(number)?.entries[ordinal] ?? ERASED_ENTRY;
        ordinal -= count;
      }
      return head?.entries[ordinal];
    };
    const reader = {
      bytes: 0,
      get: (ordinal: number): Previous => {
        // The stored entry comes first: the storage may already have the flush that is in flight, and so the new keys.
        const entry = storedEntry(ordinal);
        if (entry !== undefined) return decodeEntry(entry);
        const previous = this.#unflushed(segment, ordinal);
        if (typeof previous === 'object') reader.bytes += previous.value.length;
        return previous;
      },
    };
    return reader;
  }

  #unflushed(segment: number, ordinal: number): Previous {
    for (const pending of [this.#pending, this.#flushing?.pending]) {
      const run = pending?.runs.findLast((each) => each.segment === segment);
      if (run === undefined || ordinal < run.ordinal) continue;
      const isFlushing = pending !== this.#pending;
      // The storage may already have the new keys, without the values that did not fit.
      if (isFlushing && this.#flushing?.flush.hasOverflowed(run.span) === true) break;
      return this.#keys.replacedAt(run.place + ordinal - run.ordinal, isFlushing) ?? 'absent';
    }
    return undefined;
  }

  checkRecord({ key, value }: StateRecord): void {
    if (value !== undefined && isPartKey(key)) decodePart(this.#place.group, value).entries.forEach(decodeEntry);
  }

  /** The parts of the flush in flight, once its steps have ended. The history writes them between its segments. */
  get flushingParts(): Iterable<RecordSpan> {
    return this.#flushing?.flush.records() ?? [];
  }

  /** Starts this table's flush. The keys' table must have started its own. */
  startFlush(): Flush {
    const pending = this.#pending;
    const { runs, erased, removed, ceilings } = pending;
    if (runs.length + erased.size + removed.length + ceilings.size === 0)
      return { records: [], flushed: () => undefined };
    const { overlay, bytes } = this.#keys.flushing;
    const limits = {
      firstSegment: this.firstSegment,
      budget: this.ceiling,
      heldBytesMax: Math.max(HELD.bytesMin, HELD.factor * bytes),
    };
    const flush = new PreviousFlush(this.#place.group, pending, overlay.replaced, this.#spanBytes, limits);
    [this.#flushing, this.#pending] = [{ pending, flush }, nothingPending()];
    const sizes = (): StateRecord =>
      encodeRecord(sizesRecord, '', flush.spanBytes.size === 0 ? undefined : flush.spanBytes);
    return {
      steps: flush.steps(),
      records: { [Symbol.iterator]: () => spansOf([sizes()])[Symbol.iterator]() },
      flushed: () => {
        flush.onWritten();
        this.#flushing = undefined;
        this.#spanBytes = flush.spanBytes;
        this.uncounted = new Map(flush.spanBytes);
      },
    };
  }
}
