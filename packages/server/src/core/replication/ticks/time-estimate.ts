/**
 * A replica's estimate of the present log time: that of the applied state, plus the time since it last advanced.
 * Queries use it to tell how long a key has left. Nothing that is replicated depends on it.
 */
import type { Applied } from '../../state/group-state.ts';
import type { LogTime } from '../../state/state-machine.ts';

export class TimeEstimate implements LogTime {
  logMs = 0;
  leaseMs = 0;
  #applied: Applied | undefined;
  #advancedAtMs = 0;

  update(applied: Applied, nowMs: number): void {
    if (applied.logMs !== this.#applied?.logMs || applied.revision !== this.#applied.revision)
      this.#advancedAtMs = nowMs;
    this.#applied = applied;
    const sinceMs = Math.max(0, Math.floor(nowMs - this.#advancedAtMs));
    this.logMs = applied.logMs + sinceMs;
    this.leaseMs = applied.leaseMs + sinceMs;
  }

  /** The estimate between two steps of the replica, which are rare in an idle group. */
  logMsAt(nowMs: number): number {
    return (this.#applied?.logMs ?? 0) + Math.max(0, Math.floor(nowMs - this.#advancedAtMs));
  }
}
