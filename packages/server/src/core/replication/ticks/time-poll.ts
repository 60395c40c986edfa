/**
 * Collects the members' estimates of the present log time, and finds the highest that a majority reaches. A minority of
 * wrong clocks can therefore never raise the result.
 *
 * Once a majority has answered, the poll waits for the others only if they could raise the result, and for
 * `ROUNDS_MAX` heartbeat rounds at most. A clock that is behind thus lowers the result only while a member is down.
 *
 * State: each answer minus the monotonic time of its arrival, and the rounds since a majority answered.
 */
import type { NodeId } from '@kvorum/common';

/** Estimates that differ by less than this agree. It exceeds the time that an entry takes to reach a member. */
export const TOLERANCE_MS = 200;
/** The first round may end at once, so the others have at least a whole one to answer. */
const ROUNDS_MAX = 2;

export interface PollResult {
  /** The present log time by the majority's estimate. */
  readonly logMs: number;
  /** How much the missing members could have raised it. */
  readonly doubtMs: number;
}

export class TimePoll {
  readonly #offsetsMs = new Map<NodeId, number>();
  #rounds = 0;

  add(member: NodeId, logMs: number, nowMs: number): void {
    this.#offsetsMs.set(member, logMs - nowMs);
  }

  missingOf(members: readonly NodeId[]): NodeId[] {
    return members.filter((member) => !this.#offsetsMs.has(member));
  }

  onHeartbeatRound(members: readonly NodeId[]): void {
    if (this.missingOf(members).length < members.length / 2) this.#rounds += 1;
  }

  /** Returns undefined while the poll must wait. */
  result(members: readonly NodeId[], nowMs: number): PollResult | undefined {
    const majority = Math.floor(members.length / 2) + 1;
    const descending = members.flatMap((member) => this.#offsetsMs.get(member) ?? []).sort((a, b) => b - a);
    const reachedMs = descending[majority - 1];
    if (reachedMs === undefined) return undefined;
    const missing = members.length - descending.length;
    const doubtMs = Math.floor((descending[majority - 1 - missing] ?? reachedMs) - reachedMs);
    if (doubtMs >= TOLERANCE_MS && this.#rounds < ROUNDS_MAX) return undefined;
    return { logMs: Math.floor(reachedMs + nowMs), doubtMs };
  }
}
