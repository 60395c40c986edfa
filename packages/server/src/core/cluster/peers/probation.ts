/**
 * Decides how long one peer must be well before it is given leadership. The wait grows with each _failure_: an outage
 * in which the peer lost a group that it led. Other outages do not count, since the fault may be this node's own. A
 * _doubt_, such as a reply that waits behind bulk data, only calls for the shortest wait.
 *
 * State: the last outage and doubt, and the recent failures. Invariants: an outage counts once, however many groups it
 * affects; after a first failure, such as a restart, the wait is `leaderWarmUpMs`.
 */
import type { Timings } from '@kvorum/common';

const GROWTH = 4;
const FAILURES_MAX = 4;

export class Probation {
  readonly #timings: Timings;
  #outageMs = -Infinity;
  #doubtMs = -Infinity;
  /** When another node last took over one of the peer's groups. */
  #replacedMs = -Infinity;
  /** The number of failures as of `#failedMs`, the time of the last one. */
  #failures = 0;
  #failedMs = 0;
  #isOutageCounted = false;

  constructor(timings: Timings) {
    this.#timings = timings;
  }

  isActive(nowMs: number): boolean {
    return this.#isAfterOutage(nowMs) || nowMs - this.#doubtMs < this.#timings.leaderWarmUpMs;
  }

  hasFailedSince(sinceMs: number): boolean {
    return this.#failures > 0 && this.#failedMs > sinceMs;
  }

  onOutage(nowMs: number): void {
    const isNewOutage = !this.#isAfterOutage(nowMs);
    if (isNewOutage) this.#isOutageCounted = false;
    this.#outageMs = nowMs;
    this.#countFailure(nowMs);
  }

  onDoubt(nowMs: number): void {
    this.#doubtMs = nowMs;
  }

  onReplaced(nowMs: number): void {
    this.#replacedMs = nowMs;
    this.#countFailure(nowMs);
  }

  #isAfterOutage(nowMs: number): boolean {
    const repeats = Math.max(0, this.#failuresAt(nowMs) - 1);
    return nowMs - this.#outageMs < this.#timings.leaderWarmUpMs * GROWTH ** repeats;
  }

  /** This node may learn of the outage and of the new leader in either order. */
  #countFailure(nowMs: number): void {
    if (this.#isOutageCounted) return;
    const gapMs = Math.abs(this.#replacedMs - this.#outageMs);
    if (gapMs >= this.#timings.leaderWarmUpMs) return;
    this.#failures = Math.min(this.#failuresAt(nowMs) + 1, FAILURES_MAX);
    this.#failedMs = nowMs;
    this.#isOutageCounted = true;
  }

  #failuresAt(nowMs: number): number {
    const forgotten = Math.floor((nowMs - this.#failedMs) / this.#timings.leaderFailureMemoryMs);
    return Math.max(0, this.#failures - forgotten);
  }
}
