/**
 * Log time at one replica: the elapsed time that its next entry carries, the limits on that entry's expiry, and when a
 * leader must tick. ticker.ts has the rules.
 *
 * State: the replica's clock, its credit for downtime, and its estimate of the present log time.
 */
import type { NodeId } from '@kvorum/common';
import type { Effects, Entry, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { Elapsed, EntryHeader } from '../../state/batch.ts';
import { isBlank, noTime } from '../../state/batch.ts';
import type { Applied, GroupState } from '../../state/group-state.ts';
import type { LogTime } from '../../state/state-machine.ts';
import { withSweepLimit } from '../../state/sweep-pace.ts';
import type { TimeStamp } from '../../storage/time-stamp.ts';
import type { Cuts } from '../cuts.ts';
import { DowntimeCredit } from './downtime-credit.ts';
import { ExpiryPacer } from './expiry-pacer.ts';
import { elapsedInAll, LogClock } from './log-clock.ts';
import { entriesAfter } from '../log-view.ts';
import type { LogSeat } from '../replication-protocol.ts';
import { hasImminentDeadline, hasNearDeadline, readHorizon, silenceMsMax, tickInMs, tickNeed } from './ticker.ts';
import type { TickNeed } from './ticker.ts';
import { TimeEstimate } from './time-estimate.ts';

export class TickSchedule<T extends LogTypes> {
  readonly clock: LogClock;
  readonly credit: DowntimeCredit<T>;
  readonly estimate = new TimeEstimate();
  readonly expiryPacer: ExpiryPacer;
  readonly #seat: LogSeat;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #cuts: Pick<Cuts, 'isDue'>;
  /** Whether the step began after a cut and before the reload, which the step may make. */
  #mayReload = false;
  /** The time spent on the work of entries, such as sweeps, since the last proposal. */
  #workedMs = 0;
  /** How long after this applied entry the history needs the next one. Reads do not change that. */
  #historyTick: { readonly applied: Applied; readonly afterMs: number } | undefined;

  constructor(seat: LogSeat, log: ReplicatedLog<T>, state: GroupState, cuts: Pick<Cuts, 'isDue'>, stamp?: TimeStamp) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
    this.#cuts = cuts;
    this.clock = new LogClock(seat.settings.timings, seat.clock.monotonicMs());
    this.credit = new DowntimeCredit(seat, log, state, this.clock, stamp);
    this.expiryPacer = new ExpiryPacer(seat, log, state);
  }

  /**
   * The elapsed time for the next entry, with any credit. A replica that becomes leader in this step reports none,
   * because it may adopt entries that already cover that time.
   */
  passed(nowMs: number): Elapsed {
    if (!this.#log.leading) return noTime;
    const measured = this.clock.peek(nowMs);
    const { creditMs } = this.credit;
    if (creditMs === 0) return measured;
    return { elapsedMs: measured.elapsedMs + creditMs, outageMs: measured.outageMs + creditMs };
  }

  /** The header of the next entry, whose elapsed time is `passed`. */
  header({ elapsedMs }: Elapsed): EntryHeader | undefined {
    const header = this.#seat.header(this.credit);
    const { coordination } = this.#state;
    if (header === undefined || coordination?.isPlain !== false) return header;
    if (!coordination.purges.isSweeping && !coordination.discards.isSweeping) return header;
    return withSweepLimit(header, Math.max(0, elapsedMs - this.#workedMs), this.#seat.workBudget.isIdle);
  }

  onWork(durationMs: number): void {
    this.#workedMs += durationMs;
  }

  /** For a leader that has applied its whole log: the time until it must tick, at most 0 if it must now. */
  tickInMs(nowMs: number): number {
    const { machine, coordination, applied } = this.#state;
    const passed = this.clock.peek(nowMs);
    const deadlineMs = this.#isPlain() ? Infinity : tickInMs(machine, applied, passed, this.expiryPacer);
    if (deadlineMs < Infinity && (this.clock.isUnshared || this.credit.needsEntry(nowMs))) return 0;
    if (this.#historyTick?.applied !== applied) this.#historyTick = { applied, afterMs: this.#historyTickAfterMs() };
    const dueMs = Math.min(deadlineMs, this.#historyTick.afterMs - passed.elapsedMs);
    if (coordination?.isPlain !== false) return dueMs;
    const { purges, discards } = coordination;
    return Math.min(dueMs, purges.tickInMs(passed.elapsedMs), discards.tickInMs(passed.elapsedMs));
  }

  #historyTickAfterMs(): number {
    const { coordination, applied } = this.#state;
    // The history of a group without changes is complete, whenever it starts.
    const shares = applied.revision === 0 ? 0 : this.#seat.historyShares();
    return coordination?.history.trimmer.tickInMs(applied.logMs, 0, this.#seat.spareForHistory(), shares) ?? Infinity;
  }

  /** A flush or a heartbeat round may have changed the history's size, or the disk space for it. */
  reconsiderHistory(): void {
    this.#historyTick = undefined;
  }

  /** Whether the group has only plain keys, and so no deadline. */
  #isPlain(): boolean {
    return this.#state.coordination?.isPlain === true;
  }

  tickNeed(nowMs: number): TickNeed {
    const { machine, applied, isBeingReplaced } = this.#state;
    return isBeingReplaced ? 'none' : tickNeed(machine, applied, this.clock.peek(nowMs));
  }

  get hasNearDeadline(): boolean {
    return hasNearDeadline(this.#state.machine, this.#state.applied);
  }

  /** @internal */
  get hasImminentDeadline(): boolean {
    return !this.#isPlain() && hasImminentDeadline(this.#state.machine, this.#state.applied);
  }

  /** The horizon of a read that arrives now; undefined unless a deadline may lie between the applied time and it. */
  readHorizon(nowMs: number): LogTime | undefined {
    const { coordination } = this.#state;
    if (coordination?.canExpire !== true) return undefined;
    const horizon = readHorizon(this.#state.applied, this.#sinceApplied(nowMs));
    return coordination.mayBeOverdueAt(horizon) ? horizon : undefined;
  }

  /** The present log time, on a leader. */
  logMs(nowMs: number): number {
    return this.#state.applied.logMs + this.#sinceApplied(nowMs).elapsedMs;
  }

  /** The present lease time, on a leader. */
  leaseMs(nowMs: number): number {
    const { elapsedMs, outageMs } = this.#sinceApplied(nowMs);
    return this.#state.applied.leaseMs + elapsedMs - outageMs;
  }

  /** Called at the start of a step. */
  onTurn(nowMs: number): void {
    this.#mayReload = this.#state.awaitsReload;
    this.credit.onTurn(this.clock.onTurn(nowMs), nowMs);
  }

  onSnapshot(nowMs: number): void {
    this.clock.onReceived(nowMs);
    this.credit.onSnapshot(nowMs);
  }

  /**
   * Restarts the clock if the log got an entry that carries elapsed time. A refused proposal leaves its time to the
   * next one.
   */
  onEffects(effects: Effects<T>, nowMs: number): void {
    const { proposals, persist } = effects;
    if (proposals.length > 0) this.#workedMs = 0;
    if (proposals.some((outcome) => 'index' in outcome)) this.clock.take(nowMs);
    else if (persist?.append?.entries.some((entry) => this.#tellsTime(entry)) === true) this.clock.onReceived(nowMs);
    this.credit.onEffects(effects, nowMs);
  }

  /** Called once the step has applied its entries. `leader` is the leader that the replica sees, or 0. */
  onStepEnd(leader: NodeId, nowMs: number): void {
    this.credit.onStepEnd(leader, nowMs);
    this.clock.onTurnEnd(this.#canServe(leader, nowMs));
    this.estimate.update(this.#state.applied, nowMs);
    this.estimate.raiseTo(this.credit.knownMs(nowMs));
  }

  /**
   * Replaces the step of a heartbeat round that the replica skips, so that outages are measured as precisely as with
   * it. A replica skips no round after a pause (redundant-rounds.ts).
   */
  onSkippedRound(leader: NodeId, nowMs: number): void {
    this.clock.onTurn(nowMs);
    this.clock.onTurnEnd(this.#canServe(leader, nowMs));
    this.estimate.update(this.#state.applied, nowMs);
  }

  /** Whether the group can serve requests, as far as this replica can tell. */
  #canServe(leader: NodeId, nowMs: number): boolean {
    const isFollowing = leader !== 0 && leader !== this.#seat.self;
    const isServing = this.#log.hasQuorum && !this.credit.isPolling;
    // A client with the new layout cannot renew its leases from the commit of a split until the end of the reload.
    const isSplitting = this.#cuts.isDue || this.#state.awaitsReload || this.#mayReload;
    return !isSplitting && (isServing || (isFollowing && this.#isLeaderTicking(nowMs)));
  }

  /**
   * Sums the elapsed time in all unapplied entries, including those of earlier leaders, and the time since the last
   * entry.
   */
  #sinceApplied(nowMs: number): Elapsed {
    const passed = this.passed(nowMs);
    const told = elapsedInAll(entriesAfter(this.#log, this.#state.applied.index));
    return { elapsedMs: told.elapsedMs + passed.elapsedMs, outageMs: told.outageMs + passed.outageMs };
  }

  /**
   * Whether the entry carries elapsed time. Stop-signs carry no time, and neither does the blank entry with which the
   * leaders of some protocols begin their term.
   */
  #tellsTime({ kind, payload }: Entry): boolean {
    return kind === 'command' && !(this.#log.leading && isBlank(payload));
  }

  #isLeaderTicking(nowMs: number): boolean {
    const { machine, applied, isBeingReplaced } = this.#state;
    return !isBeingReplaced && !this.#isPlain() && this.clock.peek(nowMs).elapsedMs < silenceMsMax(machine, applied);
  }
}
