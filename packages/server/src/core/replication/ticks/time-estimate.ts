/**
 * A replica's estimate of the present log time: that of the applied state, plus the time since it last advanced. The
 * applied entry may be old, as after an outage, so the replica raises the estimate to a later time that it knows.
 * Queries use it to tell how long a key has left. Nothing that is replicated depends on it.
 */
import type { Applied } from '../../state/group-state.ts';
import type { LogTime } from '../../state/state-machine.ts';

export class TimeEstimate implements LogTime {
  logMs = 0;
  leaseMs = 0;
  #applied: Applied | undefined;
  #advancedAtMs = 0;
  #raisedByMs = 0;

  update(applied: Applied, nowMs: number): void {
    if (applied.logMs !== this.#applied?.logMs || applied.revision !== this.#applied.revision)
      this.#advancedAtMs = nowMs;
    this.#applied = applied;
    const sinceMs = Math.max(0, Math.floor(nowMs - this.#advancedAtMs));
    this.logMs = applied.logMs + sinceMs + this.#raisedByMs;
    this.leaseMs = applied.leaseMs + sinceMs;
  }

  /** Called after `update` in each step. It replaces the previous call. */
  raiseTo(logMs: number): void {
    const unraisedMs = this.logMs - this.#raisedByMs;
    this.#raisedByMs = Math.max(0, logMs - unraisedMs);
    this.logMs = unraisedMs + this.#raisedByMs;
  }

  /** The estimate between two steps of the replica, which are rare in an idle group. */
  logMsAt(nowMs: number): number {
    return (this.#applied?.logMs ?? 0) + this.#raisedByMs + Math.max(0, Math.floor(nowMs - this.#advancedAtMs));
  }
}
