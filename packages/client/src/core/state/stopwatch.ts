/**
 * Measures the time since an event, including time in which the process was frozen. The monotonic clock stops while a
 * machine is suspended, and the wall clock may be set back, so the one that has advanced more counts. Use it only where
 * an overestimate is harmless.
 */
import type { Clock } from '@kvorum/common';

export class Stopwatch {
  readonly #clock: Clock;
  #monotonicMs: number;
  #wallMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#monotonicMs = clock.monotonicMs();
    this.#wallMs = clock.wallMs();
  }

  get elapsedMs(): number {
    return Math.max(this.#clock.monotonicMs() - this.#monotonicMs, this.#clock.wallMs() - this.#wallMs);
  }

  /** Returns the time that had elapsed. */
  restart(): number {
    const monotonicMs = this.#monotonicMs;
    const wallMs = this.#wallMs;
    this.#monotonicMs = this.#clock.monotonicMs();
    this.#wallMs = this.#clock.wallMs();
    return Math.max(this.#monotonicMs - monotonicMs, this.#wallMs - wallMs);
  }
}
