/**
 * Log time at one replica: the elapsed time that its next entry carries, the limits on that entry's expiry, and when a
 * leader must tick. ticker.ts has the rules.
 *
 * State: the replica's clock, and its estimate of the present log time.
 */
import type { Effects, Entry, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { Elapsed } from '../../state/batch.ts';
import { elapsedIn, isBlank } from '../../state/batch.ts';
import type { GroupState } from '../../state/group-state.ts';
import type { LogTime } from '../../state/state-machine.ts';
import { ExpiryPacer } from './expiry-pacer.ts';
import { LogClock } from './log-clock.ts';
import { entriesAfter } from '../log-view.ts';
import type { NodeServices } from '../node-services.ts';
import { noTime } from '../proposals.ts';
import type { LogSeat } from '../replication-protocol.ts';
import { hasImminentDeadline, hasNearDeadline, readHorizon, silenceMsMax, tickInMs, tickNeed } from './ticker.ts';
import type { TickNeed } from './ticker.ts';
import { TimeEstimate } from './time-estimate.ts';

export class TickSchedule<T extends LogTypes> {
  readonly clock: LogClock;
  readonly estimate = new TimeEstimate();
  readonly expiryPacer: ExpiryPacer;
  readonly #services: NodeServices;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;

  constructor(seat: LogSeat, log: ReplicatedLog<T>, state: GroupState) {
    this.#services = seat;
    this.#log = log;
    this.#state = state;
    this.clock = new LogClock(seat.settings.timings, seat.clock.monotonicMs());
    this.expiryPacer = new ExpiryPacer(seat, log, state);
  }

  /**
   * Whether the group's steps must keep measuring outages, which extend leases. Any deadline of a custom state machine
   * may be a lease.
   */
  get measuresOutages(): boolean {
    const { coordination } = this.#state;
    return coordination === undefined ? this.hasDeadlines : coordination.leases.size > 0;
  }

  get hasDeadlines(): boolean {
    return silenceMsMax(this.#state.machine, this.#state.applied) > 0;
  }

  /**
   * The elapsed time for the next entry. A replica that becomes leader in this step reports none, because it may adopt
   * entries that already cover that time.
   */
  passed(nowMs: number): Elapsed {
    return this.#log.leading ? this.clock.peek(nowMs) : noTime;
  }

  /** For a leader that has applied its whole log: the time until it must tick, at most 0 if it must now. */
  tickInMs(nowMs: number): number {
    if (this.clock.isUnshared && this.hasDeadlines) return 0;
    const { machine, coordination, applied } = this.#state;
    const passed = this.clock.peek(nowMs);
    const spareBytes = this.#services.spareForHistory();
    // The history of a group without changes is complete, whenever it starts.
    const shares = applied.revision === 0 ? 0 : this.#services.historyShares();
    const historyMs = coordination?.history.trimmer.tickInMs(applied.logMs, passed.elapsedMs, spareBytes, shares);
    const purgeMs = coordination?.purges.tickInMs(passed.elapsedMs);
    const discardMs = coordination?.discards.tickInMs(passed.elapsedMs);
    return Math.min(
      tickInMs(machine, applied, passed, this.expiryPacer),
      historyMs ?? Infinity,
      purgeMs ?? Infinity,
      discardMs ?? Infinity,
    );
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
    return hasImminentDeadline(this.#state.machine, this.#state.applied);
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

  /**
   * Restarts the clock if the log got an entry that carries elapsed time. A refused proposal leaves its time to the
   * next one.
   */
  onEffects({ proposals, persist }: Effects<T>, nowMs: number): void {
    if (proposals.some((outcome) => 'index' in outcome)) this.clock.take(nowMs);
    else if (persist?.append?.entries.some((entry) => this.#tellsTime(entry)) === true) this.clock.onReceived(nowMs);
  }

  /** Called once the step has applied its entries. `isFollowing`: the replica sees another node as the leader. */
  onStepEnd(isFollowing: boolean, nowMs: number): void {
    this.clock.onTurnEnd(this.#log.hasQuorum || (isFollowing && this.#isLeaderTicking(nowMs)));
    this.estimate.update(this.#state.applied, nowMs);
  }

  /**
   * Sums the elapsed time in all unapplied entries, including those of earlier leaders, and the time since the last
   * entry.
   */
  #sinceApplied(nowMs: number): Elapsed {
    let { elapsedMs, outageMs } = this.passed(nowMs);
    for (const { kind, payload } of entriesAfter(this.#log, this.#state.applied.index)) {
      const told = kind === 'command' ? elapsedIn(payload) : noTime;
      elapsedMs += told.elapsedMs;
      outageMs += told.outageMs;
    }
    return { elapsedMs, outageMs };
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
    return !isBeingReplaced && this.clock.peek(nowMs).elapsedMs < silenceMsMax(machine, applied);
  }
}
