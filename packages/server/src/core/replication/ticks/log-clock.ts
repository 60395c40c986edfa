/**
 * Measures log time: the time between the entries of a group's log, on the proposer's monotonic clock. No jump of a
 * wall clock affects it. downtime-credit.ts adds the time that it cannot measure.
 *
 * A replica measures from when it proposed or received its last entry, or from its restart. An entry is received after
 * it was proposed, so log time never runs ahead of real time, under any leader. Time in which no request could be
 * served counts as outage: the group had no leader with a majority or was making a cut, or this node was paused.
 * Followers measure outages too, so an election extends leases only by the real outage.
 */
import type { Timings } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import type { Elapsed } from '../../state/batch.ts';
import { elapsedIn } from '../../state/batch.ts';

export class LogClock {
  /**
   * The longest normal interval between turns. More means that this node was paused. redundant-rounds.ts keeps
   * intervals shorter.
   */
  readonly #stoodStillMs: number;
  #lastEntryMs: number;
  #lastTurnMs: number;
  #outageMs = 0;
  /** Whether requests could be served when the last turn ended. */
  #served = false;
  /**
   * The members have changed since the last entry. A new member measures from when it caught up, so as leader it would
   * lose time.
   */
  isUnshared = false;

  constructor(timings: Timings, nowMs: number) {
    this.#stoodStillMs = 2 * timings.suspicionFactorMax * timings.heartbeatRoundMs;
    this.#lastEntryMs = nowMs;
    this.#lastTurnMs = nowMs;
  }

  /** Called at the start of a turn. Returns whether this node was paused since the last one. */
  onTurn(nowMs: number): boolean {
    const passedMs = Math.max(0, nowMs - this.#lastTurnMs);
    const wasPaused = passedMs > this.#stoodStillMs;
    if (!this.#served || wasPaused) this.#outageMs += passedMs;
    this.#lastTurnMs = nowMs;
    return wasPaused;
  }

  /**
   * Called at the end of a turn. `serves` says whether the group has a leader with a majority, as far as this replica
   * can tell.
   */
  onTurnEnd(serves: boolean): void {
    this.#served = serves;
  }

  /** Called when entries of another proposer or a replica snapshot arrive. */
  onReceived(nowMs: number): void {
    this.#lastEntryMs = nowMs;
    this.#outageMs = 0;
    this.isUnshared = false;
  }

  /** The time since the last entry. */
  peek(nowMs: number): Elapsed {
    const elapsedMs = Math.max(0, Math.floor(nowMs - this.#lastEntryMs));
    return { elapsedMs, outageMs: Math.min(elapsedMs, Math.floor(this.#outageMs)) };
  }

  /**
   * Like `peek`, for an entry that is appended now. A remaining fraction of a millisecond carries over to the next
   * entry.
   */
  take(nowMs: number): Elapsed {
    const elapsed = this.peek(nowMs);
    this.#lastEntryMs += elapsed.elapsedMs;
    this.#outageMs = 0;
    this.isUnshared = false;
    return elapsed;
  }
}

/** Sums the time that the entries carry. A stop-sign carries none. */
export function elapsedInAll(entries: readonly Entry[]): Elapsed {
  const sum = { elapsedMs: 0, outageMs: 0 };
  for (const { kind, payload } of entries) {
    if (kind !== 'command') continue;
    const { elapsedMs, outageMs } = elapsedIn(payload);
    sum.elapsedMs += elapsedMs;
    sum.outageMs += outageMs;
  }
  return sum;
}
