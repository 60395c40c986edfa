/**
 * The past changes of a group's keys, in numbered segments. docs/internals/history.md describes the design.
 *
 * State: the summary, and the closed segments. Invariants: changes are in the order of their revisions, and a revision lies within one
 * segment; segment numbers are never reused; only the log decides what is recorded and trimmed, and trimming reads nothing.
 */
import type { FloorReason, LogFields, Version, Versioned } from '@kvorum/common';
import { copyBytes, Writer } from '@kvorum/common';
import type { HistoryPolicy, HistoryPolicyResult, HistorySetCommand } from '@kvorum/common/internal';
import { compareKey } from '../../storage/key-order.ts';
import type { Flush } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import type { GroupStorage } from '../side-records.ts';
import { flushAll, SideRecords, SingleRecord } from '../side-records.ts';
import type { ApplyContext, Table } from '../state-machine.ts';
import type { Segment } from './segment.ts';
import { EXPIRED, PUT, segmentName, segmentRecord, voidRevision, writeOrigin, writePrevious } from './segment.ts';
import { SEGMENT_BYTES, SegmentMemory } from './segment-memory.ts';
import type { Span, Summary } from './summary.ts';
import { emptySummary, summaryRecord } from './summary.ts';

/** A segment is closed when it is full, or at this age: every flush writes the open segment again. */
const SEGMENT_MS = 10_000;
/** What a segment costs in the storage besides its changes. */
const SEGMENT_HEAD_BYTES = 64;
/** A span is closed at one such part of the budget, or of the age. */
const SPANS = 64;
/** A previous value is left out if its segment would exceed this. Only a transaction that replaces several large values can:
 * a batch of a delete by prefix has less than 2 MiB, and the segment a little before it. */
const PREVIOUS_BYTES_MAX = 2.25 * 1024 * 1024;
const OPEN_BYTES_KEPT = 4 * SEGMENT_BYTES;
const REMOVALS_PER_ENTRY_MAX = 256;
/** With less disk space to spare than this, even a larger budget shrinks. */
const AMPLE_BYTES = 2 ** 30;
const TICK_MS_MIN = 25;

const NO_PREFIXES: HistoryPolicy['prefixes'] = [];

export class HistoryTable implements Table {
  /** The name of the token whose command is being applied. */
  author = '';
  readonly #summary: Summary;
  readonly #record: SingleRecord<Summary>;
  readonly #segments: SideRecords<Segment>;
  readonly #memory = new SegmentMemory();
  #unflushedBytes = 0;
  #endedThrough: Version = 0;
  #bytes: number;

  // Of the entry that is being applied.
  #logMs = 0;
  #spanBytes = 0;
  /** A new prefix takes effect with the next entry, because this one was probed without it. */
  #prefixes = NO_PREFIXES;
  /** The author in the last origin that this entry has written to the open segment. */
  #writtenAuthor: string | undefined;

  constructor(place: GroupStorage) {
    this.#record = new SingleRecord(place, summaryRecord, emptySummary());
    // The record keeps its initial value, which must not keep a grown buffer.
    const { open, ...rest } = this.#record.value;
    this.#summary = { ...rest, open: new Writer(new Uint8Array(0)).raw(open.written) };
    this.#segments = new SideRecords(place, segmentRecord);
    this.#bytes = this.spans.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  // ---- Reading ----

  /** A watch can resume from any revision from this one on. */
  get floor(): Version {
    return this.#summary.isRecording ? this.#summary.floor : Infinity;
  }

  get floorReason(): FloorReason {
    return this.#summary.floorReason;
  }

  /** The changes up to it were purged, or have reached the age, since the state was loaded. No new watch may get them from memory. */
  get endedThrough(): Version {
    return this.#endedThrough;
  }

  get spans(): readonly Readonly<Span>[] {
    return this.#summary.spans;
  }

  get openNumber(): number {
    return this.#summary.openNumber;
  }

  /** The bytes are valid until any group applies an entry. Undefined if the segment is trimmed. Throws `COLD`. */
  segment(number: number): Segment | undefined {
    const { openNumber, open, spans } = this.#summary;
    if (number < (spans[0]?.first ?? Infinity) || number > openNumber) return undefined;
    if (number < openNumber) return this.#segments.get(segmentName(number));
    return { through: (spans.at(-1) as Span).through, bytes: open.written };
  }

  /** Whether the changes of the revision belong to an intent that has not finished. */
  isPending(revision: Version): boolean {
    return this.#summary.pending.has(revision);
  }

  /** Whether the next entry keeps the previous value of any key. */
  get hasPrefixes(): boolean {
    return this.#summary.policy.prefixes.length > 0;
  }

  /** Whether the next entry may keep the previous value of the key. */
  willKeepPrevious(key: Uint8Array): boolean {
    return startsWithAny(key, 0, key.length, this.#summary.policy.prefixes);
  }

  /** Reads what the abort of an intent reads. */
  probeAbort(revision: Version): void {
    this.segment(this.#summary.pending.get(revision) ?? Infinity);
  }

  /**
   * The time until the group needs an entry for its history: at most 0 if it does now. The last entry was `elapsedMs` ago, at `logMs`, and
   * the next would have `spareBytes` in its stamp. Entries also come at an interval, which bounds the log time that a restart loses.
   */
  tickInMs(logMs: number, elapsedMs: number, spareBytes: number | undefined): number {
    const { spans, policy, stamp, firstStored, openNumber } = this.#summary;
    const [oldest] = spans;
    if (firstStored < (oldest?.first ?? openNumber) || this.#bytes > budgetOf(policy, stamp.shares, spareBytes))
      return TICK_MS_MIN - elapsedMs;
    if (oldest === undefined) return Infinity;
    const dueMs = Math.min(oldest.toLogMs + policy.ageMs - logMs + 1, Math.ceil(policy.ageMs / SPANS));
    return Math.max(dueMs, TICK_MS_MIN) - elapsedMs;
  }

  // ---- Applying ----

  /** Called before anything else of an entry. */
  begin({ stamp, logMs, revision }: ApplyContext): void {
    const summary = this.#summary;
    if (stamp !== undefined) summary.stamp = stamp;
    // Before cluster version 3, nothing may be stored that an older release cannot read.
    if (summary.stamp.shares === 0) return;
    this.#logMs = logMs;
    this.#prefixes = summary.policy.prefixes;
    this.#writtenAuthor = undefined;
    this.author = '';
    if (logMs - summary.openSinceLogMs >= SEGMENT_MS) this.#closeSegment();
    this.#trim(revision);
    this.#removeTrimmed();
  }

  keepsPrevious(key: Uint8Array, start: number, end: number): boolean {
    return this.#prefixes.length > 0 && this.#summary.isRecording && startsWithAny(key, start, end, this.#prefixes);
  }

  /** The key and the value lie between the given offsets. */
  add(
    kind: number,
    revision: Version,
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    previous: Versioned | undefined,
  ): void {
    if (!this.#summary.isRecording) return;
    const span = this.#spanFor(revision);
    const { open, stamp } = this.#summary;
    const start = open.length;
    const author = kind === EXPIRED ? '' : this.author;
    if (author !== this.#writtenAuthor) writeOrigin(open, stamp.wallMs, author);
    this.#writtenAuthor = author;
    if (previous !== undefined && start + previous.value.length <= PREVIOUS_BYTES_MAX) writePrevious(open, previous);
    open.u8(kind).uint(revision);
    open.uint(keyEnd - keyStart).part(key, keyStart, keyEnd);
    if (kind === PUT) open.uint(valueEnd - valueStart).part(value, valueStart, valueEnd);

    if (start === 0) this.#summary.openSinceLogMs = this.#logMs;
    const bytes = open.length - start + (start === 0 ? SEGMENT_HEAD_BYTES : 0);
    span.through = revision;
    span.toLogMs = this.#logMs;
    span.wallMsMax = Math.max(span.wallMsMax, stamp.wallMs);
    span.bytes += bytes;
    this.#bytes += bytes;
    this.#unflushedBytes += bytes;
  }

  /** The changes that were just added, if any, are those of an intent. */
  prepared(revision: Version): void {
    const { spans, pending, openNumber } = this.#summary;
    if (spans.at(-1)?.through === revision) pending.set(revision, openNumber);
  }

  finished(revision: Version, isCommitted: boolean): void {
    const { pending, openNumber } = this.#summary;
    const number = pending.get(revision);
    pending.delete(revision);
    if (isCommitted || number === undefined) return;
    const segment = this.segment(number);
    if (segment === undefined) return;
    if (number === openNumber) return voidRevision(segment.bytes, revision);
    const bytes = copyBytes(segment.bytes);
    voidRevision(bytes, revision);
    if (!this.#segments.isChanged(segmentName(number))) this.#unflushedBytes += bytes.length;
    this.#segments.set(segmentName(number), { through: segment.through, bytes });
  }

  /** The changes so far stay readable, but they do not lead to the state at `revision`, so no watch may resume from them. */
  reset(revision: Version, reason: FloorReason): void {
    // Nothing is stored before the first stamp, so a replica that restarts would forget it.
    if (this.#summary.stamp.shares === 0) return;
    this.#summary.floor = revision;
    this.#summary.floorReason = reason;
  }

  configure(command: HistorySetCommand, revision: Version): HistoryPolicyResult {
    const summary = this.#summary;
    summary.policy = {
      isEnabled: command.isEnabled ?? summary.policy.isEnabled,
      ageMs: command.ageMs ?? summary.policy.ageMs,
      bytes: command.bytes ?? summary.policy.bytes,
      prefixes: command.prefixes ?? summary.policy.prefixes,
    };
    this.#record.set(summary);
    if (command.purges || command.isEnabled === false) {
      while (summary.spans.length > 0) this.#dropOldest();
      // The memory may hold changes that were never recorded.
      this.#endedThrough = summary.isRecording ? summary.floor : revision - 1;
    }
    this.#trim(revision);
    return { type: 'history-policy', ...summary.policy, retainedBytes: this.#bytes };
  }

  #spanFor(revision: Version): Span {
    const { spans, open, policy } = this.#summary;
    const last = spans.at(-1);
    if (last?.through === revision) return last;
    const goesOn =
      last !== undefined && last.bytes < this.#spanBytes && this.#logMs - last.fromLogMs < policy.ageMs / SPANS;
    if (!goesOn || open.length >= SEGMENT_BYTES) this.#closeSegment();
    if (goesOn) return last;
    const first = this.#summary.openNumber;
    const span = { first, fromLogMs: this.#logMs, toLogMs: this.#logMs, through: revision, wallMsMax: 0, bytes: 0 };
    spans.push(span);
    return span;
  }

  #closeSegment(): void {
    const summary = this.#summary;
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
    this.#writtenAuthor = undefined;
  }

  /** Drops the spans that are too old or exceed the budget, and starts or stops recording. */
  #trim(revision: Version): void {
    const summary = this.#summary;
    const { spans, policy } = summary;
    const budget = budgetOf(policy, summary.stamp.shares, summary.stamp.spareBytes);
    while (spans[0] !== undefined && this.#logMs - spans[0].toLogMs >= policy.ageMs) {
      this.#dropOldest();
      this.#endedThrough = summary.floor;
    }
    while (this.#bytes > budget) this.#dropOldest();
    if (budget > 0 && !summary.isRecording) this.reset(revision, 'overtaken');
    summary.isRecording = budget > 0;
    this.#spanBytes = budget / SPANS;
    this.#record.set(summary);
  }

  #dropOldest(): void {
    const { spans, floor } = this.#summary;
    if (spans.length === 1) this.#closeSegment();
    const { through, bytes } = spans.shift() as Span;
    this.#bytes -= bytes;
    if (through > floor) this.reset(through, 'overtaken');
  }

  #removeTrimmed(): void {
    const summary = this.#summary;
    const end = Math.min(summary.spans[0]?.first ?? summary.openNumber, summary.firstStored + REMOVALS_PER_ENTRY_MAX);
    for (; summary.firstStored < end; summary.firstStored += 1) this.#segments.remove(segmentName(summary.firstStored));
  }

  // ---- Table ----

  get unflushedBytes(): number {
    return this.#unflushedBytes + this.#segments.unflushedBytes;
  }

  startFlush(): Flush {
    this.#unflushedBytes = 0;
    return flushAll([this.#record, this.#segments], this.#memory.startFlush());
  }

  checkRecord(record: StateRecord): void {
    this.#segments.checkRecord(record);
  }

  describe(): LogFields {
    return this.#bytes === 0 ? {} : { historyBytes: this.#bytes };
  }
}

/** The group's share of the policy's size. It shrinks to nothing with the space that the fullest member has to spare. */
function budgetOf({ isEnabled, bytes }: HistoryPolicy, shares: number, spareBytes = Infinity): number {
  if (!isEnabled || shares === 0) return 0;
  return Math.floor((bytes * Math.min(1, spareBytes / Math.min(bytes, AMPLE_BYTES))) / shares);
}

function startsWithAny(key: Uint8Array, start: number, end: number, prefixes: readonly Uint8Array[]): boolean {
  return prefixes.some((prefix) => compareKey(prefix, key, start, Math.min(end, start + prefix.length)) === 0);
}
