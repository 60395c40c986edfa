/**
 * The past changes of a group's keys, in numbered segments. docs/internals/history.md describes the design.
 *
 * 1. Segments are stored newest first. A replica snapshot is sent in key order, and would otherwise never catch up with
 *    the new segments of a busy group.
 * 2. Consecutive segments form a _span_. Before its commands, each entry drops the oldest spans while the history
 *    exceeds its budget or its age. The _floor_ rises to the last dropped revision.
 * 3. The changes of an intent are recorded at its prepare, as pending. An abort marks them as void.
 * 4. A change under an excluded prefix only extends the _omission_ of that prefix: the revision and time of its last
 *    unrecorded change.
 * 5. A fence or a recovery raises the floor, but drops no span. So earlier changes stay readable, though no watch
 *    resumes from them.
 *
 * A _hold_ keeps the changes that the revert of a prefix needs. It triples the budget and adds an hour to the age,
 * unless a shortage of disk space has shrunk the budget. It lapses after an hour of log time.
 *
 * State: the summary, and the closed segments. Invariants: changes are in the order of their revisions, and a revision
 * lies within one segment; segment numbers are never reused; only the log decides what is recorded and trimmed, and
 * trimming reads nothing.
 */
import type { FloorReason, GroupId, KeyRange, LogFields, Version } from '@kvorum/common';
import { copyBytes, Writer } from '@kvorum/common';
import type {
  Decision,
  HistoryLimits,
  HistoryPolicy,
  HistoryPolicyResult,
  HistoryReach,
  HistorySetCommand,
} from '@kvorum/common/internal';
import { HISTORY_HOLD_MS, HISTORY_PREFIXES_MAX, isHidden, kindPrefixOf, supports } from '@kvorum/common/internal';
import type { Flush } from '../../storage/record-span.ts';
import { interleaved } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import type { EntryHeader } from '../batch.ts';
import type { KeyRecord, Lifetime } from '../key-value/key-record.ts';
import type { GroupStorage } from '../side-records.ts';
import { flushAll, SideRecords, SingleRecord } from '../side-records.ts';
import type { ApplyContext, Table } from '../state-machine.ts';
import { isPartKey } from './previous-records.ts';
import type { PreviousValues } from './previous-values.ts';
import { hasOmissionAfter, prefixOf, reachOf, timelineAfterUpgrade, widenOmission } from './reach.ts';
import { budgetOf, ceilingOf, policyInForce } from './retention.ts';
import type { Purge, Segment, SegmentCursor } from './segment.ts';
import {
  decideRevision,
  deferredCountIn,
  EXPIRED,
  PUT,
  segmentName,
  segmentRecord,
  voidRevision,
  writeAbsent,
  writeExpiry,
  writeOrigin,
  writePrevious,
  writeTimedOrigin,
} from './segment.ts';
import { SEGMENT_BYTES, SegmentMemory } from './segment-memory.ts';
import type { Span, Summary } from './summary.ts';
import { emptySummary, HOLDS_MAX, summaryRecord } from './summary.ts';
import { Timeline } from './timeline.ts';

/** The age at which a segment is closed even if it is not full, because every flush writes the open segment again. */
const SEGMENT_MS = 10_000;
/** What a segment costs in the storage besides its changes. */
const SEGMENT_HEAD_BYTES = 64;
/**
 * The number of spans in a full history. A span is closed once it covers 1 / SPANS of the budget, or of the maximum
 * age.
 */
const SPANS = 64;
/**
 * The size limit of a segment with previous values. A previous value is deferred, or before cluster version 5 left out,
 * if its segment would exceed this. Only a transaction that replaces several large values can: a batch of a delete by
 * prefix has less than 2 MiB, and the segment a little before it.
 */
const PREVIOUS_BYTES_MAX = 2.25 * 1024 * 1024;
const OPEN_BYTES_KEPT = 4 * SEGMENT_BYTES;
const REMOVALS_PER_ENTRY_MAX = 256;
/** The most omissions that are kept. With more, the floor rises above the oldest. */
const OMISSIONS_MAX = 4 * HISTORY_PREFIXES_MAX;
const TICK_MS_MIN = 25;

const NO_PREFIXES: HistoryPolicy['prefixes'] = [];

export class HistoryTable implements Table {
  /** The purges whose changes may not be erased yet. `PurgeTable` stores them. */
  purges: readonly Purge[] = [];
  /** The size of the previous values that the current entry has read. */
  previousBytes = 0;
  readonly previous: PreviousValues;
  readonly #summary: Summary;
  readonly #record: SingleRecord<Summary>;
  readonly #segments: SideRecords<Segment>;
  readonly #memory = new SegmentMemory();
  #unflushedBytes = 0;
  #endedThrough: Version = 0;
  #bytes: number;
  /** The number of changes in the open segment that do not say what they replaced. */
  #deferredCount: number;
  /**
   * Where each pending revision begins in its segment. It is lost at a restart, and a finish then scans the segment.
   */
  readonly #pendingAt = new Map<Version, number>();

  // These fields describe the entry that is being applied.
  #logMs = 0;
  #spanBytes = 0;
  /** A new prefix takes effect with the next entry, because this one was probed without it. */
  #prefixes = NO_PREFIXES;
  /** The author in the last origin that this entry has written to the open segment. */
  #writtenAuthor: string | undefined;
  #isBusy = false;
  /** The home of the intent whose changes are being added; otherwise 0. */
  #home: GroupId = 0;

  constructor(place: GroupStorage, previous: PreviousValues) {
    this.previous = previous;
    this.#record = new SingleRecord(place, summaryRecord, emptySummary());
    // The record keeps its initial value, which must not keep a grown buffer.
    const { open } = this.#record.value;
    const copy = { open: new Writer(new Uint8Array(0)).raw(open.written) };
    // A spread would give each group's summary a hidden class of its own, and every put reads it.
    this.#summary = Object.assign(emptySummary(), this.#record.value, copy);
    this.#segments = new SideRecords(place, segmentRecord);
    this.#bytes = this.spans.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#deferredCount = deferredCountIn(open.written);
    previous.ceiling = ceilingOf(this.#summary, this.#summary.header.spareBytes);
  }

  // ---- Reading ----

  /** A watch can resume from any revision from this one on. */
  get floor(): Version {
    return this.#summary.isRecording ? this.#summary.floor : Infinity;
  }

  get floorReason(): FloorReason {
    return this.#summary.floorReason;
  }

  /**
   * The revision up to which changes were purged or aged out since the state was loaded. No new watch may get them from
   * memory.
   */
  get endedThrough(): Version {
    return this.#endedThrough;
  }

  /** The time of a change that is recorded now. Undefined before cluster version 4. */
  get timeMs(): number | undefined {
    return this.#summary.timeline?.nowMs;
  }

  /** Whether the group has a hidden key space. It comes with cluster version 4, like the timeline. */
  get hidesKeys(): boolean {
    return this.#summary.timeline !== undefined;
  }

  /** Whether a change that has not read its previous value leaves it to the flush. */
  get defers(): boolean {
    return this.#summary.defersFrom !== undefined;
  }

  defersIn(segment: number): boolean {
    return segment >= (this.#summary.defersFrom ?? Infinity);
  }

  /** The span whose stored previous values exceed most what the log has counted, for the next header. */
  get uncounted(): (NonNullable<EntryHeader['deferred']> & { readonly excess: number }) | undefined {
    const { uncounted } = this.previous;
    let most;
    if (uncounted.size === 0) return undefined;
    for (const [span, bytes] of uncounted) {
      const excess = bytes - (this.spans.findLast(({ first }) => first === span)?.deferredBytes ?? bytes);
      if (excess <= 0) uncounted.delete(span);
      else if (excess > (most?.excess ?? 0)) most = { span, bytes, excess };
    }
    return most;
  }

  /** @internal */
  get policy(): HistoryPolicy {
    return this.#summary.policy;
  }

  /** The limits as of the last entry, without the holds. @internal */
  get limits(): HistoryLimits {
    const { policy, header, timeline } = this.#summary;
    const bytes = budgetOf(policy, header.shares, header.spareBytes);
    return { bytes, ageMs: policy.ageMs, sinceMs: timeline?.sinceMs ?? 0 };
  }

  reachOf(range: KeyRange): HistoryReach {
    return reachOf(this.#summary, range);
  }

  /** Whether a change of the range above this revision may be unrecorded, because its prefix was excluded. */
  hasGapAfter(range: KeyRange, revision: Version): boolean {
    return hasOmissionAfter(this.#summary, range, revision);
  }

  get hasExclusions(): boolean {
    return (this.#summary.policy.excluded?.length ?? 0) > 0;
  }

  excludes(key: Uint8Array, start: number, end: number): boolean {
    if (isHidden(key, start, end)) return this.hidesKeys;
    return this.hasExclusions && prefixOf(key, start, end, this.#summary.policy.excluded ?? NO_PREFIXES) !== undefined;
  }

  get spans(): readonly Readonly<Span>[] {
    return this.#summary.spans;
  }

  /** The number below which no segment is stored. */
  get firstStored(): number {
    return this.#summary.firstStored;
  }

  get openNumber(): number {
    return this.#summary.openNumber;
  }

  /**
   * Returns a segment. The bytes are valid until any group applies an entry. Undefined if the segment is trimmed.
   * Throws `COLD`.
   */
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

  isPurged(change: SegmentCursor): boolean {
    return change.isErased || this.purges.some((purge) => change.revision < purge.revision && change.isIn(purge));
  }

  /** Whether a plain put of the next entry is likely to read its previous value. */
  get mayPutsRead(): boolean {
    if (this.defers) return false;
    return this.#summary.policy.prefixes.length > 0 || this.#keepsByDefault(true);
  }

  /** Whether the next entry is likely to read the previous value of the key. */
  willKeepPrevious(key: Uint8Array, isPlainPut: boolean): boolean {
    if (this.defers || this.excludes(key, 0, key.length)) return false;
    return (
      this.#keepsByDefault(isPlainPut) || prefixOf(key, 0, key.length, this.#summary.policy.prefixes) !== undefined
    );
  }

  /** Reads what the finish of an intent reads. */
  probeFinish(revision: Version): void {
    this.segment(this.#summary.pending.get(revision) ?? Infinity);
  }

  /**
   * The time until the group needs an entry for its history: at most 0 if it does now. The last entry was `elapsedMs`
   * ago, at `logMs`, and the next would have `spareBytes` and `shares` in its header. Entries also come at an interval,
   * which bounds the log time that a restart loses.
   */
  tickInMs(logMs: number, elapsedMs: number, spareBytes: number | undefined, shares: number): number {
    const { spans, header, firstStored, openNumber, holds, isRecording } = this.#summary;
    const policy = policyInForce(this.#summary, spareBytes);
    const [oldest] = spans;
    const budget = budgetOf(policy, header.shares, spareBytes);
    // A smaller excess waits for the next entry.
    const isOverBudget = this.#mustTrim(budget, spareBytes) || (this.uncounted?.excess ?? 0) > budget / SPANS;
    const canStart = !isRecording && budgetOf(policy, shares, spareBytes) > 0;
    if (firstStored < (oldest?.first ?? openNumber) || isOverBudget || canStart) return TICK_MS_MIN - elapsedMs;
    if (oldest === undefined) return Infinity;
    const dueMs = Math.min(oldest.toLogMs + policy.ageMs - logMs + 1, Math.ceil(policy.ageMs / SPANS));
    const lapseMs = holds.size === 0 ? Infinity : Math.min(...holds.values()) - logMs + 1;
    return Math.max(Math.min(dueMs, lapseMs), TICK_MS_MIN) - elapsedMs;
  }

  // ---- Applying ----

  /** Adopts the header and the time of an entry, before its commands. */
  begin({ header, logMs, revision }: ApplyContext): void {
    const summary = this.#summary;
    this.previousBytes = 0;
    if (header !== undefined && supports(header, 'undo') && summary.timeline === undefined) {
      const bornMs = Math.max(0, header.wallMs - logMs);
      summary.timeline = revision === 0 ? new Timeline(bornMs, 0) : timelineAfterUpgrade(summary);
    }
    if (header !== undefined) {
      summary.header = header;
      summary.timeline?.onHeader(header.wallMs, summary.spans.at(-1)?.through);
    }
    // Before cluster version 3, nothing may be stored that an older release cannot read.
    if (summary.header.shares === 0) return;
    this.#logMs = logMs;
    this.#prefixes = summary.policy.prefixes;
    this.#writtenAuthor = undefined;
    this.#isBusy = header?.isBusy === true;
    if (summary.holds.size > 0)
      for (const [name, untilLogMs] of summary.holds) if (untilLogMs <= logMs) summary.holds.delete(name);
    if (logMs - summary.openSinceLogMs >= SEGMENT_MS) this.closeSegment();
    if (!this.defers && supports(header, 'deferredHistory')) {
      this.closeSegment();
      summary.defersFrom = summary.openNumber;
    }
    if (header?.deferred !== undefined && this.defers) this.#count(header.deferred);
    this.#trim(revision);
    this.#removeTrimmed();
  }

  /** Adds a span's deferred previous values to its size. A report may repeat or precede an earlier one. */
  #count(report: NonNullable<EntryHeader['deferred']>): void {
    const span = this.#summary.spans.findLast(({ first }) => first === report.span);
    if (span === undefined || report.bytes <= span.deferredBytes) return;
    const added = report.bytes - span.deferredBytes;
    span.deferredBytes += added;
    span.bytes += added;
    this.#bytes += added;
  }

  /**
   * Called after the commands of an entry. A large open segment would stay in memory, and be written again by every
   * flush.
   */
  end(): void {
    if (this.#summary.open.length > OPEN_BYTES_KEPT && this.#summary.timeline !== undefined) this.closeSegment();
  }

  /**
   * Returns whether a change of the key is to be added. Notes an omission if the key is hidden or its prefix is
   * excluded.
   */
  admit(revision: Version, key: Uint8Array, start: number, end: number): boolean {
    const { isRecording, policy } = this.#summary;
    if (!isRecording) return false;
    const prefix =
      isHidden(key, start, end) && this.hidesKeys
        ? kindPrefixOf(key, start, end)
        : policy.excluded && prefixOf(key, start, end, policy.excluded);
    if (prefix !== undefined) widenOmission(this.#summary, prefix, revision, this.timeMs ?? 0);
    return prefix === undefined;
  }

  /** Whether a change of the key reads its previous value when it is applied, as it does before cluster version 5. */
  readsPrevious(key: Uint8Array, start: number, end: number, isPlainPut: boolean): boolean {
    if (this.defers) return false;
    if (this.#keepsByDefault(isPlainPut)) return true;
    return this.#prefixes.length > 0 && prefixOf(key, start, end, this.#prefixes) !== undefined;
  }

  /**
   * Records a change. The key and the value lie between the given offsets. `previous` is undefined if it was not read.
   * Returns whether it is deferred.
   */
  add(
    kind: number,
    revision: Version,
    key: Uint8Array,
    keyStart: number,
    keyEnd: number,
    value: Uint8Array,
    valueStart: number,
    valueEnd: number,
    lifetime: Lifetime | undefined,
    previous: KeyRecord | 'absent' | undefined,
    context: ApplyContext,
  ): boolean {
    const span = this.#spanFor(revision);
    const { open, header, timeline } = this.#summary;
    const start = open.length;
    const author = kind === EXPIRED ? '' : context.author;
    const timeMs = timeline === undefined ? header.wallMs : timeline.nowMs;
    if (author !== this.#writtenAuthor) {
      if (timeline === undefined) writeOrigin(open, timeMs, author);
      else writeTimedOrigin(open, timeMs, author, this.#home);
      this.#writtenAuthor = author;
      if (this.#home !== 0 && !this.#pendingAt.has(revision)) this.#pendingAt.set(revision, start);
    }
    const isDeferred = (previous === undefined || !this.#addPrevious(previous, start, context.isLarge)) && this.defers;
    if (isDeferred) this.previous.defer(this.#summary.openNumber, span.first, this.#deferredCount++);
    if (lifetime !== undefined && timeline !== undefined) writeExpiry(open, lifetime);
    open.u8(kind).uint(revision);
    open.uint(keyEnd - keyStart).part(key, keyStart, keyEnd);
    if (kind === PUT) open.uint(valueEnd - valueStart).part(value, valueStart, valueEnd);

    if (start === 0) this.#summary.openSinceLogMs = this.#logMs;
    const bytes = open.length - start + (start === 0 ? SEGMENT_HEAD_BYTES : 0);
    span.through = revision;
    span.toLogMs = this.#logMs;
    span.wallMsMax = Math.max(span.wallMsMax, timeMs);
    span.bytes += bytes;
    this.#bytes += bytes;
    this.#unflushedBytes += bytes;
    return isDeferred;
  }

  /** Marks the changes up to the call of `prepared` as those of an intent. */
  preparing(home: GroupId): void {
    this.#home = home;
    this.#endOrigin();
  }

  prepared(revision: Version): void {
    const { spans, pending, openNumber } = this.#summary;
    this.#home = 0;
    this.#endOrigin();
    if (spans.at(-1)?.through === revision) pending.set(revision, openNumber);
  }

  /** Advances the timeline, so that no later change has an earlier time. */
  advanceTo(timeMs: number): void {
    if (timeMs <= (this.timeMs ?? Infinity)) return;
    this.#summary.timeline?.advanceTo(timeMs);
    this.#endOrigin();
  }

  /** Gives a committed intent's changes the time of its decision. Called before `finished`. */
  decided(decision: Decision): void {
    const { pending, spans, timeline } = this.#summary;
    const number = pending.get(decision.revision);
    this.advanceTo(decision.timeMs);
    if (number === undefined) return;
    const bytes = this.editSegment(number);
    const span = spans.findLast(({ first }) => first <= number);
    if (
      bytes === undefined ||
      span === undefined ||
      !decideRevision(bytes, decision, this.#pendingAt.get(decision.revision))
    )
      timeline?.onLost(decision.timeMs);
    else span.wallMsMax = Math.max(span.wallMsMax, decision.timeMs);
  }

  finished(revision: Version, isCommitted: boolean): void {
    const { pending } = this.#summary;
    const number = pending.get(revision);
    pending.delete(revision);
    this.#pendingAt.delete(revision);
    if (isCommitted || number === undefined) return;
    const bytes = this.editSegment(number);
    if (bytes !== undefined) voidRevision(bytes, revision);
  }

  /**
   * The changes so far stay readable, but they do not lead to the state at `revision`, so no watch may resume from
   * them.
   */
  reset(revision: Version, reason: FloorReason, timeMs = Infinity): void {
    // Nothing is stored before the first header, so a replica that restarts would forget it.
    if (this.#summary.header.shares === 0) return;
    this.#summary.floor = revision;
    this.#summary.floorReason = reason;
    this.#summary.omissions = this.#summary.omissions.filter(({ through }) => through > revision);
    if (revision > 0) this.#summary.timeline?.onLost(timeMs);
  }

  /**
   * Begins, renews or ends a hold, which delays trimming. Holds that do not fit share the empty name, so they only
   * lapse.
   */
  hold(name: string, isHeld: boolean): void {
    const { holds, timeline } = this.#summary;
    holds.delete(name);
    if (isHeld && timeline !== undefined)
      holds.set(holds.size < HOLDS_MAX - 1 ? name : '', this.#logMs + HISTORY_HOLD_MS);
  }

  configure(command: HistorySetCommand, revision: Version): HistoryPolicyResult {
    const summary = this.#summary;
    summary.policy = {
      isEnabled: command.isEnabled ?? summary.policy.isEnabled,
      ageMs: command.ageMs ?? summary.policy.ageMs,
      bytes: command.bytes ?? summary.policy.bytes,
      prefixes: command.prefixes ?? summary.policy.prefixes,
      excluded: summary.timeline && (command.excluded ?? summary.policy.excluded),
    };
    this.#record.set(summary);
    if (command.purges || command.isEnabled === false) {
      while (summary.spans.length > 0) this.#dropOldest();
      // The memory may hold changes that were never recorded.
      while (summary.omissions.length > 0) this.#dropOmission();
      this.#endedThrough = summary.isRecording ? summary.floor : revision - 1;
    }
    this.#trim(revision);
    const excluded = command.isDetailed && (summary.policy.excluded ?? NO_PREFIXES);
    const heldForMs = command.isDetailed && Math.max(this.#logMs, ...summary.holds.values()) - this.#logMs;
    return { type: 'history-policy', ...summary.policy, excluded, retainedBytes: this.#bytes, heldForMs };
  }

  #keepsByDefault(isPlainPut: boolean): boolean {
    return this.#summary.timeline !== undefined && this.#summary.isRecording && !(isPlainPut && this.#isBusy);
  }

  /** Returns false if the value is too large for the segment. */
  #addPrevious(previous: KeyRecord | 'absent', start: number, isLarge: boolean): boolean {
    const { open, timeline } = this.#summary;
    if (previous === 'absent') {
      if (timeline !== undefined) writeAbsent(open);
      return true;
    }
    this.previousBytes += previous.value.length;
    if (start + previous.value.length > PREVIOUS_BYTES_MAX || (isLarge && timeline !== undefined)) return false;
    if (timeline !== undefined) writeExpiry(open, previous);
    writePrevious(open, previous);
    return true;
  }

  /**
   * Makes the next change write its origin again. Before cluster version 4, an origin depends only on the entry and the
   * author.
   */
  #endOrigin(): void {
    if (this.#summary.timeline !== undefined) this.#writtenAuthor = undefined;
  }

  /** The bytes of a segment, which the caller may change in place at once. Undefined if the segment is trimmed. */
  editSegment(number: number): Uint8Array | undefined {
    const segment = this.segment(number);
    if (segment === undefined || number === this.#summary.openNumber) return segment?.bytes;
    const bytes = copyBytes(segment.bytes);
    if (!this.#segments.isChanged(segmentName(number))) this.#unflushedBytes += bytes.length;
    this.#segments.set(segmentName(number), { through: segment.through, bytes });
    return bytes;
  }

  #spanFor(revision: Version): Span {
    const { spans, open, policy } = this.#summary;
    const last = spans.at(-1);
    if (last?.through === revision) return last;
    const goesOn =
      last !== undefined && last.bytes < this.#spanBytes && this.#logMs - last.fromLogMs < policy.ageMs / SPANS;
    if (!goesOn || open.length >= SEGMENT_BYTES) this.closeSegment();
    if (goesOn) return last;
    const first = this.#summary.openNumber;
    const span = {
      first,
      fromLogMs: this.#logMs,
      toLogMs: this.#logMs,
      through: revision,
      wallMsMax: 0,
      bytes: 0,
      deferredBytes: 0,
    };
    spans.push(span);
    return span;
  }

  closeSegment(): void {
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
    this.#deferredCount = 0;
    summary.open = isLarge ? new Writer(new Uint8Array(0)) : open.truncate(0);
    this.#writtenAuthor = undefined;
  }

  /** Drops the spans that are too old or exceed the budget, and starts or stops recording. */
  #trim(revision: Version): void {
    const summary = this.#summary;
    const { spans } = summary;
    const policy = policyInForce(summary, summary.header.spareBytes);
    const budget = budgetOf(policy, summary.header.shares, summary.header.spareBytes);
    while (spans[0] !== undefined && this.#logMs - spans[0].toLogMs >= policy.ageMs) {
      this.#dropOldest();
      this.#endedThrough = summary.floor;
    }
    while (this.#mustTrim(budget, summary.header.spareBytes)) this.#dropOldest();
    while (summary.omissions.length > OMISSIONS_MAX) this.#dropOmission();
    if (budget > 0 && !summary.isRecording) this.reset(revision, 'overtaken');
    summary.isRecording = budget > 0;
    this.#spanBytes = budget / SPANS;
    this.previous.firstSegment = spans[0]?.first ?? summary.openNumber;
    const ceiling = ceilingOf(summary, summary.header.spareBytes);
    if (ceiling > this.previous.ceiling && this.defers && spans.length > 0) {
      this.closeSegment();
      this.previous.keepCeilingBelow(summary.openNumber);
    }
    this.previous.ceiling = ceiling;
    this.#record.set(summary);
  }

  /**
   * Whether the oldest span must be dropped. A span cannot end at values whose size is not known yet, so one span may
   * hold most of the history. That span may exceed the budget.
   */
  #mustTrim(budget: number, spareBytes: number | undefined): boolean {
    if (this.#bytes <= budget) return false;
    const { bytes, deferredBytes } = this.spans[0] as Span;
    const isMostOfIt = deferredBytes > budget / 2 && this.#bytes - bytes < budget / 2;
    return !isMostOfIt || this.#bytes > ceilingOf(this.#summary, spareBytes);
  }

  #dropOldest(): void {
    const { spans, floor, timeline } = this.#summary;
    if (spans.length === 1) this.closeSegment();
    const { through, bytes, wallMsMax } = spans.shift() as Span;
    this.#bytes -= bytes;
    timeline?.onTrimmed(through, wallMsMax);
    if (through > floor) this.reset(through, 'overtaken', wallMsMax);
  }

  #dropOmission(): void {
    const oldest = this.#summary.omissions.reduce((a, b) => (a.through <= b.through ? a : b));
    this.reset(oldest.through, 'overtaken', oldest.timeMs);
  }

  #removeTrimmed(): void {
    const summary = this.#summary;
    const end = Math.min(summary.spans[0]?.first ?? summary.openNumber, summary.firstStored + REMOVALS_PER_ENTRY_MAX);
    for (; summary.firstStored < end; summary.firstStored += 1) {
      this.#segments.remove(segmentName(summary.firstStored));
      if (this.defersIn(summary.firstStored)) this.previous.remove(summary.firstStored);
    }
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
