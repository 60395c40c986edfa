/**
 * The grace period of a large request, in which the failure detector waits longer for a silent peer. Such a request
 * causes garbage collections and compactions on its gateway and on every replica, and on a busy machine these pause a
 * node for longer than the election timeout. An election would only add to the work. A node that works on a large
 * request announces it to all others.
 *
 * State: the end of the period, and when this node last announced one. Invariant: the period ends `GRACE_MS` after the
 * last announcement, so a node that dies prolongs nothing.
 */
import type { Clock, Timings } from '@kvorum/common';
import { roundTripMsMax } from '@kvorum/common/internal';

export const GRACE_MS = 5000;
/** The shortest time between two announcements of a node. */
const ANNOUNCEMENT_INTERVAL_MS = 500;

export class GracePeriod {
  readonly #clock: Clock;
  readonly #timings: Timings;
  #endMs = -Infinity;
  #announcedMs = -Infinity;

  constructor(clock: Clock, timings: Timings) {
    this.#clock = clock;
    this.#timings = timings;
  }

  /** The election timeout that is now in force. */
  get timeoutMs(): number {
    return this.#clock.monotonicMs() < this.#endMs ? roundTripMsMax(this.#timings) : this.#timings.electionTimeoutMs;
  }

  /** Starts or prolongs the period. */
  extend(): void {
    this.#endMs = this.#clock.monotonicMs() + GRACE_MS;
  }

  /** Extends the period for this node's own work. Returns whether an announcement is due. */
  onOwnWork(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#announcedMs < ANNOUNCEMENT_INTERVAL_MS) return false;
    this.#announcedMs = nowMs;
    this.extend();
    return true;
  }
}
