/** What queries, watches and the status read of a group's history. Stateless. */
import type { FloorReason, GroupId, KeyRange, Version } from '@kvorum/common';
import type { HistoryLimits, HistoryPolicy, HistoryReach, InheritedHistory } from '@kvorum/common/internal';
import { MOVED_KEYS } from '@kvorum/common/internal';
import type { HistoryTable } from './history-table.ts';
import type { HistoryTrimmer } from './history-trimmer.ts';
import type { PreviousReader } from './previous-values.ts';
import { hasOmissionAfter, reachOf } from './reach.ts';
import { budgetOf, sharesOf } from './retention.ts';
import type { Segment, SegmentCursor } from './segment.ts';
import type { Span, Summary } from './summary.ts';

export class HistoryView {
  readonly #table: HistoryTable;
  readonly #summary: Readonly<Summary>;
  readonly #trimmer: Pick<HistoryTrimmer, 'endedThrough'>;

  constructor(table: HistoryTable, trimmer: Pick<HistoryTrimmer, 'endedThrough'>) {
    this.#table = table;
    this.#summary = table.summary;
    this.#trimmer = trimmer;
  }

  /** A watch can resume from any revision from this one on. */
  get floor(): Version {
    const { isRecording, floor } = this.#summary;
    return isRecording ? Math.max(floor, this.inherited?.revision ?? 0) : Infinity;
  }

  /** Present while the parent's history precedes this one. The reach holds only as far as the parent's does. */
  get inherited(): InheritedHistory | undefined {
    return this.#summary.lineage?.inherited;
  }

  get floorReason(): FloorReason {
    return this.#summary.floorReason;
  }

  /** No new watch may get the changes up to this revision from memory. */
  get endedThrough(): Version {
    return this.#trimmer.endedThrough;
  }

  /** @internal */
  get policy(): HistoryPolicy {
    return this.#summary.policy;
  }

  /** The limits as of the last entry, without the holds. @internal */
  get limits(): HistoryLimits {
    const { policy, header, timeline } = this.#summary;
    const bytes = budgetOf(policy, sharesOf(this.#table), header.spareBytes);
    return { bytes, ageMs: policy.ageMs, sinceMs: timeline?.sinceMs ?? 0 };
  }

  reachOf(range: KeyRange): HistoryReach {
    return reachOf(this.#summary, range);
  }

  /** Whether a change of the range above this revision may be unrecorded, because its prefix was excluded. */
  hasGapAfter(range: KeyRange, revision: Version): boolean {
    return hasOmissionAfter(this.#summary, range, revision);
  }

  get spans(): readonly Readonly<Span>[] {
    return this.#summary.spans;
  }

  get openNumber(): number {
    return this.#summary.openNumber;
  }

  /**
   * Returns a segment. The bytes are valid until any group applies an entry. Undefined if the segment is trimmed.
   * Throws `COLD`.
   */
  segment(number: number): Segment | undefined {
    return this.#table.segment(number);
  }

  /** Whether the segment's changes leave the previous values that they lack to `previousValuesOf`. */
  defersIn(segment: number): boolean {
    return this.#table.defersIn(segment);
  }

  previousValuesOf(segment: number): PreviousReader {
    return this.#table.previous.readerOf(segment);
  }

  /** Whether the changes of the revision belong to an intent that has not finished. */
  isPending(revision: Version): boolean {
    return this.#summary.pending.has(revision);
  }

  /** Whether the change's key belongs to the group now. A parent's segments also hold the keys of its descendants. */
  belongsTo(change: SegmentCursor, group: GroupId = this.#table.group): boolean {
    return group === MOVED_KEYS ? this.#table.hasMoved(change) : this.#table.groupOf(change) === group;
  }

  isPurged(change: SegmentCursor): boolean {
    return this.#table.isPurged(change);
  }
}
