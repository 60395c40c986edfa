/**
 * Stores a group's history: its summary, which holds the open segment, and the closed segments. group-history.ts has
 * the rules.
 *
 * State: those records, and the size of all spans. Invariant: segment numbers are never reused.
 */
import type { GroupId, LogFields } from '@kvorum/common';
import { copyBytes, Writer } from '@kvorum/common';
import { isEntryKey } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import { interleaved } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { CorruptRecord } from '../../storage/storage-ports.ts';
import type { EntryHeader } from '../batch.ts';
import { Placement } from '../splits/division.ts';
import { shareIn } from '../batch.ts';
import type { GroupStorage } from '../side-records.ts';
import { flushAll, SideRecords, SingleRecord } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import { storedCounts } from '../stored-counts.ts';
import type { Lineage } from './lineage.ts';
import { isPartKey } from './previous-records.ts';
import type { PreviousValues } from './previous-values.ts';
import { namesRecordIn } from './purged-entries.ts';
import type { Purge, Segment, SegmentCursor } from './segment.ts';
import { segmentName, segmentRecord } from './segment.ts';
import { SEGMENT_BYTES, SegmentMemory } from './segment-memory.ts';
import type { Span, Summary } from './summary.ts';
import { emptySummary, summaryRecord } from './summary.ts';

const OPEN_BYTES_KEPT = 4 * SEGMENT_BYTES;
const REMOVALS_PER_ENTRY_MAX = 256;

export class HistoryTable implements Table {
  /** The purges whose changes may not be erased yet. `PurgeTable` stores them. */
  purges: readonly Purge[] = [];
  readonly group: GroupId;
  /** The parts of the history change it in place. */
  readonly summary: Summary;
  /** Undefined until the history has passed a cut. */
  readonly placement: Placement | undefined;
  readonly previous: PreviousValues;
  readonly #record: SingleRecord<Summary>;
  readonly #segments: SideRecords<Segment>;
  readonly #memory = new SegmentMemory();
  #unflushedBytes = 0;
  #bytes: number;

  constructor(place: GroupStorage, previous: PreviousValues) {
    this.group = place.group;
    this.previous = previous;
    this.#record = new SingleRecord(place, summaryRecord, emptySummary());
    // The record keeps its initial value, which must not keep a grown buffer.
    const { open } = this.#record.value;
    const copy = { open: new Writer(new Uint8Array(0)).raw(open.written) };
    // A spread would give each group's summary a hidden class of its own, and every put reads it.
    this.summary = Object.assign(emptySummary(), this.#record.value, copy);
    this.placement = this.summary.lineage && placementOf(place, this.summary.lineage);
    this.#segments = new SideRecords(place, segmentRecord);
    this.#bytes = this.summary.spans.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The size of all spans. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The number of the oldest segment that is not trimmed. */
  get firstRetained(): number {
    return this.summary.spans[0]?.first ?? this.summary.openNumber;
  }

  get isOpenLarge(): boolean {
    return this.summary.open.length > OPEN_BYTES_KEPT;
  }

  defersIn(segment: number): boolean {
    return segment >= (this.summary.defersFrom ?? Infinity);
  }

  isPurged(change: SegmentCursor): boolean {
    return change.isErased || this.isInPurgedRange(change) || this.isPurgedEntry(change);
  }

  isInPurgedRange(change: SegmentCursor): boolean {
    return this.purges.some((purge) => change.revision < purge.revision && change.isIn(purge));
  }

  /** Whether the change is one of an index entry that names a purged record. */
  isPurgedEntry(change: SegmentCursor): boolean {
    if (this.purges.length === 0 || !isEntryKey(change.key)) return false;
    const holders = change.isErased ? [] : change.values;
    return this.purges.some((purge) => change.revision < purge.revision && namesRecordIn(purge, change.key, holders));
  }

  /** The group that has the change's key now. It is another one if a split has moved the key. */
  groupOf(change: SegmentCursor): GroupId {
    return this.placement?.heirOf(change.key) ?? this.group;
  }

  hasMoved(change: SegmentCursor): boolean {
    return this.groupOf(change) !== this.group;
  }

  /**
   * Returns a segment. The bytes are valid until any group applies an entry. Undefined if the segment is trimmed.
   * Throws `COLD`.
   */
  segment(number: number): Segment | undefined {
    const { openNumber, open, spans } = this.summary;
    if (number < (spans[0]?.first ?? Infinity) || number > openNumber) return undefined;
    if (number < openNumber) return this.#segments.get(segmentName(number));
    return { through: (spans.at(-1) as Span).through, bytes: open.written };
  }

  /** The bytes of a segment, which the caller may change in place at once. Undefined if the segment is trimmed. */
  editSegment(number: number): Uint8Array | undefined {
    const segment = this.segment(number);
    if (segment === undefined || number === this.summary.openNumber) return segment?.bytes;
    const bytes = copyBytes(segment.bytes);
    if (!this.#segments.isChanged(segmentName(number))) this.#unflushedBytes += bytes.length;
    this.#segments.set(segmentName(number), { through: segment.through, bytes });
    return bytes;
  }

  closeSegment(): void {
    const { summary } = this;
    const { open, spans } = summary;
    if (open.length === 0) return;
    const through = spans.at(-1)?.through ?? 0;
    // Otherwise each group would keep a buffer for its largest value.
    const isLarge = open.memory.length > OPEN_BYTES_KEPT;
    const bytes =
      isLarge && open.length > (7 / 8) * open.memory.length ? open.written : this.#memory.copy(open.written);
    this.#segments.create(segmentName(summary.openNumber), { through, bytes });
    summary.openNumber += 1;
    summary.open = isLarge ? new Writer(new Uint8Array(0)) : open.truncate(0);
  }

  /** Counts the bytes of a change that the span has got in the open segment. */
  countChange(span: Span, bytes: number): void {
    span.bytes += bytes;
    this.#bytes += bytes;
    this.#unflushedBytes += bytes;
  }

  /** Adds a span's deferred previous values to its size. A report may repeat or precede an earlier one. */
  countDeferred(report: { readonly span: number; readonly bytes: number }): void {
    const span = this.summary.spans.findLast(({ first }) => first === report.span);
    if (span === undefined || report.bytes <= span.deferredBytes) return;
    const added = report.bytes - span.deferredBytes;
    span.deferredBytes += added;
    span.bytes += added;
    this.#bytes += added;
  }

  /** Removes the oldest span. Its segments stay stored until `removeTrimmed` reaches them. */
  shiftSpan(): Span {
    const { spans } = this.summary;
    if (spans.length === 1) this.closeSegment();
    const span = spans.shift() as Span;
    this.#bytes -= span.bytes;
    return span;
  }

  removeTrimmed(header: EntryHeader | undefined): void {
    const { summary } = this;
    const end = Math.min(this.firstRetained, summary.firstStored + shareIn(header, REMOVALS_PER_ENTRY_MAX));
    for (; summary.firstStored < end; summary.firstStored += 1) {
      this.#segments.remove(segmentName(summary.firstStored));
      if (this.defersIn(summary.firstStored)) this.previous.remove(summary.firstStored);
    }
  }

  /** Makes the next flush store the summary, as it is then. */
  saveSummary(): void {
    this.#record.set(this.summary);
  }

  // ---- Table ----

  get unflushedBytes(): number {
    return this.#unflushedBytes + this.#segments.unflushedBytes;
  }

  startFlush(): Flush {
    this.#unflushedBytes = 0;
    const flush = flushAll([this.#record, this.#segments], this.#memory.startFlush());
    return { ...flush, records: { [Symbol.iterator]: () => interleaved(flush.records, this.previous.flushingParts) } };
  }

  checkRecord(record: StateRecord): void {
    if (!isPartKey(record.key)) this.#segments.checkRecord(record);
  }

  describe(): LogFields {
    return this.#bytes === 0 ? {} : { historyBytes: this.#bytes };
  }
}

function placementOf(place: GroupStorage, { routing, firstSegments }: Lineage): Placement {
  const counts = storedCounts(place) ?? [];
  if (counts.length <= firstSegments.length)
    throw new CorruptRecord(`the history of group ${place.group} has passed more splits than the group`);
  return new Placement(routing, counts);
}
