/**
 * Appends a group's changes to the open segment of its history, and settles those of intents: rules 3 and 4 of
 * group-history.ts.
 *
 * State: what the current entry has recorded, and where pending changes begin. Invariants: changes are in the order of
 * their revisions, and a revision lies within one segment.
 */
import type { GroupId, Version } from '@kvorum/common';
import type { Decision, HistoryPolicy } from '@kvorum/common/internal';
import { hasRule, isHidden, kindPrefixOf } from '@kvorum/common/internal';
import type { EntryHeader } from '../batch.ts';
import type { KeyRecord, Lifetime } from '../key-value/key-record.ts';
import type { ApplyContext } from '../state-machine.ts';
import type { HistoryTable } from './history-table.ts';
import type { HistoryTrimmer } from './history-trimmer.ts';
import { prefixOf, widenOmission } from './reach.ts';
import {
  decideRevision,
  deferredCountIn,
  EXPIRED,
  PUT,
  voidRevision,
  writeAbsent,
  writeDeadline,
  writeExpiry,
  writeOrigin,
  writePrevious,
  writeTimedOrigin,
} from './segment.ts';
import { SEGMENT_BYTES } from './segment-memory.ts';
import type { Span, Summary } from './summary.ts';

/** What a segment costs in the storage besides its changes. */
const SEGMENT_HEAD_BYTES = 64;
/**
 * The size limit of a segment with previous values. A previous value is deferred, or before cluster version 5 left out,
 * if its segment would exceed this. Only a transaction that replaces several large values can: a batch of a delete by
 * prefix has less than 2 MiB, and the segment a little before it.
 */
const PREVIOUS_BYTES_MAX = 2.25 * 1024 * 1024;

const NO_PREFIXES: HistoryPolicy['prefixes'] = [];

export class HistoryRecorder {
  readonly #table: HistoryTable;
  readonly #summary: Summary;
  readonly #trimmer: Pick<HistoryTrimmer, 'mayGrow'>;
  /** The number of changes in the open segment that do not say what they replaced. */
  #deferredCount: number;
  /**
   * Where each pending revision begins in its segment. It is lost at a restart, and a finish then scans the segment.
   */
  readonly #pendingAt = new Map<Version, number>();

  // These fields describe the entry that is being applied.
  #previousBytes = 0;
  /** A new prefix takes effect with the next entry, because this one was probed without it. */
  #prefixes = NO_PREFIXES;
  /** The author in the last origin that this entry has written. */
  #writtenAuthor: string | undefined;
  #isBusy = false;
  /** Only the entry's own header decides this, because a restart loses the cluster version of earlier ones. */
  #recordsDeadlines = false;
  /** The home of the intent whose changes are being added; otherwise 0. */
  #home: GroupId = 0;

  constructor(table: HistoryTable, trimmer: Pick<HistoryTrimmer, 'mayGrow'>) {
    this.#table = table;
    this.#summary = table.summary;
    this.#trimmer = trimmer;
    this.#deferredCount = deferredCountIn(table.summary.open.written);
  }

  /** The size of the previous values that the current entry has read. */
  get previousBytes(): number {
    return this.#previousBytes;
  }

  /** The revision of the last change that the history has; 0 if it has none. */
  get latestRevision(): Version {
    return this.#summary.spans.at(-1)?.through ?? 0;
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

  // ---- Probes ----

  /** Whether a plain put of the next entry is likely to read its previous value. */
  get mayPutsRead(): boolean {
    if (this.defers) return false;
    return this.#summary.policy.prefixes.length > 0 || this.#keepsByDefault(true);
  }

  /** Whether the next entry is likely to read the previous value of the key. */
  willKeepPrevious(key: Uint8Array, isPlainPut: boolean): boolean {
    if (this.defers || this.#excludes(key)) return false;
    return (
      this.#keepsByDefault(isPlainPut) || prefixOf(key, 0, key.length, this.#summary.policy.prefixes) !== undefined
    );
  }

  /** Reads what the finish of an intent reads. */
  probeFinish(revision: Version): void {
    this.#table.segment(this.#summary.pending.get(revision) ?? Infinity);
  }

  #excludes(key: Uint8Array): boolean {
    if (isHidden(key)) return this.hidesKeys;
    const { excluded } = this.#summary.policy;
    return excluded !== undefined && prefixOf(key, 0, key.length, excluded) !== undefined;
  }

  // ---- Changes ----

  /** Called before the commands of an entry. */
  begin(header: EntryHeader | undefined): void {
    this.#previousBytes = 0;
    this.#prefixes = this.#summary.policy.prefixes;
    this.#writtenAuthor = undefined;
    this.#isBusy = header?.isBusy === true;
    this.#recordsDeadlines = hasRule(header, 'pastDeadlines');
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
    const { logMs } = context;
    const span = this.#spanFor(revision, logMs);
    const { open, header, timeline } = this.#summary;
    const start = open.length;
    if (start === 0) this.#beginSegment(logMs);
    const author = kind === EXPIRED ? '' : context.author;
    const timeMs = timeline === undefined ? header.wallMs : timeline.nowMs;
    if (author !== this.#writtenAuthor) {
      if (timeline === undefined) writeOrigin(open, timeMs, author);
      else writeTimedOrigin(open, timeMs, author, this.#home);
      this.#writtenAuthor = author;
      if (this.#home !== 0 && !this.#pendingAt.has(revision)) this.#pendingAt.set(revision, start);
    }
    const isDeferred = (previous === undefined || !this.#addPrevious(previous, start, context.isLarge)) && this.defers;
    if (isDeferred) {
      this.#table.previous.defer(this.#summary.openNumber, span.first, this.#deferredCount);
      this.#deferredCount += 1;
    }
    if (lifetime !== undefined) this.#addLifetime(lifetime);
    open.u8(kind).uint(revision);
    open.uint(keyEnd - keyStart).part(key, keyStart, keyEnd);
    if (kind === PUT) open.uint(valueEnd - valueStart).part(value, valueStart, valueEnd);

    span.through = revision;
    span.toLogMs = logMs;
    span.wallMsMax = Math.max(span.wallMsMax, timeMs);
    this.#table.countChange(span, open.length - start + (start === 0 ? SEGMENT_HEAD_BYTES : 0));
    return isDeferred;
  }

  #spanFor(revision: Version, logMs: number): Span {
    const { spans, open } = this.#summary;
    const last = spans.at(-1);
    if (last?.through === revision) return last;
    const goesOn = last !== undefined && this.#trimmer.mayGrow(last, logMs);
    if (!goesOn || open.length >= SEGMENT_BYTES) this.#table.closeSegment();
    if (goesOn) return last;
    const first = this.#summary.openNumber;
    const span = {
      first,
      fromLogMs: logMs,
      toLogMs: logMs,
      through: revision,
      wallMsMax: 0,
      bytes: 0,
      deferredBytes: 0,
    };
    spans.push(span);
    return span;
  }

  /** Called before the first change of a segment. */
  #beginSegment(logMs: number): void {
    this.#summary.openSinceLogMs = logMs;
    this.#deferredCount = 0;
    this.#writtenAuthor = undefined;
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
    this.#previousBytes += previous.value.length;
    if (start + previous.value.length > PREVIOUS_BYTES_MAX || (isLarge && timeline !== undefined)) return false;
    this.#addLifetime(previous);
    writePrevious(open, previous);
    return true;
  }

  #addLifetime(lifetime: Lifetime): void {
    const { open, timeline } = this.#summary;
    if (timeline !== undefined) writeExpiry(open, lifetime);
    if (this.#recordsDeadlines) writeDeadline(open, lifetime);
  }

  // ---- Intents ----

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
    const bytes = this.#table.editSegment(number);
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
    const bytes = this.#table.editSegment(number);
    if (bytes !== undefined) voidRevision(bytes, revision);
  }

  /**
   * Makes the next change write its origin again. Before cluster version 4, an origin depends only on the entry and the
   * author.
   */
  #endOrigin(): void {
    if (this.#summary.timeline !== undefined) this.#writtenAuthor = undefined;
  }
}
