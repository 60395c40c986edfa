/**
 * Log time: how much time passes between the entries of a group's log, by the monotonic clock of whoever proposes them. The
 * wall clock of no machine is part of the state, so none that jumps can expire anything.
 *
 * A replica measures from when it made or received the last entry it holds; received is later than made, so the sum of all
 * never runs ahead of real time, whoever leads. After a restart it measures from then on. What passed while nobody could be
 * served counts as outage: without a leader that reaches a majority, or while this node was not scheduled. A follower keeps the same
 * account, so that an election extends leases by the real outage only.
 */
import type { Timings } from '@kvorum/common';
import type { Elapsed } from '../state/batch.ts';

export class LogClock {
  /** A longer gap between two turns means that this node was paused. redundant-rounds.ts keeps normal gaps shorter. */
  readonly #stoodStillMs: number;
  #lastEntryMs: number;
  #lastTurnMs: number;
  #outageMs = 0;
  /** Whether requests could be served when the last turn ended. */
  #served = false;
  /** The members have changed since the last entry. A new member measures from when it caught up, so as leader it would lose time. */
  isUnshared = false;

  constructor(timings: Timings, nowMs: number) {
    this.#stoodStillMs = 2 * timings.suspicionFactorMax * timings.heartbeatRoundMs;
    this.#lastEntryMs = nowMs;
    this.#lastTurnMs = nowMs;
  }

  /** A turn begins. */
  onTurn(nowMs: number): void {
    const passedMs = Math.max(0, nowMs - this.#lastTurnMs);
    if (!this.#served || passedMs > this.#stoodStillMs) this.#outageMs += passedMs;
    this.#lastTurnMs = nowMs;
  }

  /** A turn ends; `serves`: the group has a leader that reaches a majority, as far as this replica can tell. */
  onTurnEnd(serves: boolean): void {
    this.#served = serves;
  }

  /** Entries of another proposer came in, or a snapshot. */
  onReceived(nowMs: number): void {
    this.#lastEntryMs = nowMs;
    this.#outageMs = 0;
    this.isUnshared = false;
  }

  /** What passed since the last entry. */
  peek(nowMs: number): Elapsed {
    const elapsedMs = Math.max(0, Math.floor(nowMs - this.#lastEntryMs));
    return { elapsedMs, outageMs: Math.min(elapsedMs, Math.floor(this.#outageMs)) };
  }

  /** The same, for an entry that is appended now. A fraction of a millisecond is kept for the next one. */
  take(nowMs: number): Elapsed {
    const elapsed = this.peek(nowMs);
    this.#lastEntryMs += elapsed.elapsedMs;
    this.#outageMs = 0;
    this.isUnshared = false;
    return elapsed;
  }
}
