/**
 * Keeps a group's history within its budget and its age, and raises its floor: rules 2, 5 and 6 of group-history.ts.
 *
 * A _hold_ keeps the changes that the revert of a prefix needs. It triples the budget and adds an hour to the age,
 * unless a shortage of disk space has shrunk the budget. It lapses after an hour of log time, without credits.
 *
 * State: the size at which a span ends, and how far changes have ended since the state was loaded. Invariant: trimming
 * reads nothing from the storage.
 */
import type { FloorReason, Version } from '@kvorum/common';
import { HISTORY_HOLD_MS, HISTORY_PREFIXES_MAX } from '@kvorum/common/internal';
import type { EntryHeader } from '../batch.ts';
import type { ApplyContext } from '../state-machine.ts';
import type { HistoryTable } from './history-table.ts';
import { budgetOf, ceilingOf, policyInForce, sharesOf } from './retention.ts';
import type { Span, Summary } from './summary.ts';
import { HOLDS_MAX } from './summary.ts';

/**
 * The number of spans in a full history. A span is closed once it covers 1 / SPANS of the budget, or of the maximum
 * age.
 */
const SPANS = 64;
/** The most omissions that are kept. With more, the floor rises above the oldest. */
const OMISSIONS_MAX = 4 * HISTORY_PREFIXES_MAX;
const TICK_MS_MIN = 25;

export class HistoryTrimmer {
  readonly #table: HistoryTable;
  readonly #summary: Summary;
  #spanBytes = 0;
  #endedThrough: Version = 0;

  constructor(table: HistoryTable) {
    this.#table = table;
    this.#summary = table.summary;
    table.previous.ceiling = ceilingOf(table, table.summary.header.spareBytes);
  }

  /** The revision up to which changes were purged or aged out since the state was loaded. */
  get endedThrough(): Version {
    return this.#endedThrough;
  }

  /** The span whose stored previous values exceed most what the log has counted, for the next header. */
  get uncounted(): (NonNullable<EntryHeader['deferred']> & { readonly excess: number }) | undefined {
    const { uncounted } = this.#table.previous;
    let most;
    if (uncounted.size === 0) return undefined;
    for (const [span, bytes] of uncounted) {
      const excess = bytes - (this.#summary.spans.findLast(({ first }) => first === span)?.deferredBytes ?? bytes);
      if (excess <= 0) uncounted.delete(span);
      else if (excess > (most?.excess ?? 0)) most = { span, bytes, excess };
    }
    return most;
  }

  /** Whether the span is still small and young enough to take the changes of another revision. */
  mayGrow(span: Span, logMs: number): boolean {
    return span.bytes < this.#spanBytes && logMs - span.fromLogMs < this.#summary.policy.ageMs / SPANS;
  }

  /**
   * The time until the group needs an entry for its history: at most 0 if it does now. The last entry was `elapsedMs`
   * ago, at `logMs`, and the next would have `spareBytes` and `shares` in its header. Entries also come at an interval,
   * which bounds the log time that a restart loses.
   */
  tickInMs(logMs: number, elapsedMs: number, spareBytes: number | undefined, shares: number): number {
    const { spans, firstStored, openNumber, holds, isRecording } = this.#summary;
    const policy = policyInForce(this.#summary, spareBytes);
    const [oldest] = spans;
    const budget = budgetOf(policy, sharesOf(this.#table), spareBytes);
    // A smaller excess waits for the next entry.
    const isOverBudget = this.#mustTrim(budget, spareBytes) || (this.uncounted?.excess ?? 0) > budget / SPANS;
    const canStart = !isRecording && budgetOf(policy, shares, spareBytes) > 0;
    if (firstStored < (oldest?.first ?? openNumber) || isOverBudget || canStart) return TICK_MS_MIN - elapsedMs;
    if (oldest === undefined) return Infinity;
    const dueMs = Math.min(oldest.toLogMs + policy.ageMs - logMs + 1, Math.ceil(policy.ageMs / SPANS));
    const lapseMs = holds.size === 0 ? Infinity : Math.min(...holds.values()) - logMs + 1;
    return Math.max(Math.min(dueMs, lapseMs), TICK_MS_MIN) - elapsedMs;
  }

  /** Moves the times of the spans and holds forward by a credit, so that they keep their age. */
  exempt(creditMs: number): void {
    const { spans, holds } = this.#summary;
    for (const span of spans) {
      span.fromLogMs += creditMs;
      span.toLogMs += creditMs;
    }
    for (const [name, untilLogMs] of holds) holds.set(name, untilLogMs + creditMs);
  }

  /** Called before the commands of an entry. */
  begin({ header, logMs, revision }: ApplyContext): void {
    const { holds, defersFrom } = this.#summary;
    if (holds.size > 0) for (const [name, untilLogMs] of holds) if (untilLogMs <= logMs) holds.delete(name);
    if (header?.deferred !== undefined && defersFrom !== undefined) this.#table.countDeferred(header.deferred);
    this.trim(revision, logMs);
    this.#table.removeTrimmed(header);
  }

  /** Drops the spans that are too old or exceed the budget, and starts or stops recording. */
  trim(revision: Version, logMs: number): void {
    const summary = this.#summary;
    const { spans } = summary;
    const policy = policyInForce(summary, summary.header.spareBytes);
    const budget = budgetOf(policy, sharesOf(this.#table), summary.header.spareBytes);
    while (spans[0] !== undefined && logMs - spans[0].toLogMs >= policy.ageMs) {
      this.#dropOldest();
      this.#endedThrough = summary.floor;
    }
    while (this.#mustTrim(budget, summary.header.spareBytes)) this.#dropOldest();
    while (summary.omissions.length > OMISSIONS_MAX) this.#dropOmission();
    if (budget === 0) this.#dropInherited();
    if (budget > 0 && !summary.isRecording) this.reset(revision, 'overtaken');
    summary.isRecording = budget > 0;
    this.#spanBytes = budget / SPANS;
    this.#limitPreviousValues();
    this.#table.saveSummary();
  }

  /** Drops every change before `revision`. */
  dropAll(revision: Version): void {
    const summary = this.#summary;
    this.#dropInherited();
    while (summary.spans.length > 0) this.#dropOldest();
    // The memory may hold changes that were never recorded.
    while (summary.omissions.length > 0) this.#dropOmission();
    this.#endedThrough = summary.isRecording ? summary.floor : revision - 1;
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
  hold(name: string, isHeld: boolean, logMs: number): void {
    const { holds, timeline } = this.#summary;
    holds.delete(name);
    if (isHeld && timeline !== undefined) holds.set(holds.size < HOLDS_MAX - 1 ? name : '', logMs + HISTORY_HOLD_MS);
  }

  /**
   * Whether the oldest span must be dropped. A span cannot end at values whose size is not known yet, so one span may
   * hold most of the history. That span may exceed the budget.
   */
  #mustTrim(budget: number, spareBytes: number | undefined): boolean {
    if (this.#table.bytes <= budget) return false;
    const { bytes, deferredBytes } = this.#summary.spans[0] as Span;
    const isMostOfIt = deferredBytes > budget / 2 && this.#table.bytes - bytes < budget / 2;
    return !isMostOfIt || this.#table.bytes > ceilingOf(this.#table, spareBytes);
  }

  #dropOldest(): void {
    this.#dropInherited();
    const { through, wallMsMax } = this.#table.shiftSpan();
    this.#onDropped(through, wallMsMax);
  }

  /** Ends the inheritance: rule 3 of lineage.ts. */
  #dropInherited(): void {
    const { lineage } = this.#summary;
    if (lineage?.inherited === undefined) return;
    this.#onDropped(lineage.inherited.revision, lineage.inherited.timeMs);
    lineage.inherited = undefined;
  }

  #onDropped(through: Version, wallMsMax: number): void {
    const { floor, timeline } = this.#summary;
    timeline?.onTrimmed(through, wallMsMax);
    if (through > floor) this.reset(through, 'overtaken', wallMsMax);
  }

  #dropOmission(): void {
    const oldest = this.#summary.omissions.reduce((a, b) => (a.through <= b.through ? a : b));
    this.reset(oldest.through, 'overtaken', oldest.timeMs);
  }

  /** Tells the previous values which of them are retained, and their ceiling: rules 4 and 5 of previous-values.ts. */
  #limitPreviousValues(): void {
    const summary = this.#summary;
    const { previous } = this.#table;
    const ceiling = ceilingOf(this.#table, summary.header.spareBytes);
    if (ceiling > previous.ceiling && summary.defersFrom !== undefined && summary.spans.length > 0) {
      this.#table.closeSegment();
      previous.keepCeilingBelow(summary.openNumber);
    }
    previous.firstSegment = this.#table.firstRetained;
    previous.ceiling = ceiling;
  }
}
