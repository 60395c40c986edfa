/** Measures how busy the event loop is and how long it was blocked, from the lateness of a periodic timer. */
import type { Clock } from '@kvorum/common';

/** Fraction of the time since the last call in which the loop was not idle. */
export type Utilization = () => number;

export class LoopWatch {
  readonly #clock: Clock;
  readonly #periodMs: number;
  readonly #onPeriod: (utilization: number, stoodStillMs: number) => void;
  readonly #utilization: Utilization;
  #turnedMs: number;

  /** `onPeriod` is called after each period, with the loop's utilization and the time for which it was blocked. */
  constructor(
    clock: Clock,
    periodMs: number,
    utilization: Utilization,
    onPeriod: (utilization: number, stoodStillMs: number) => void,
  ) {
    this.#clock = clock;
    this.#periodMs = periodMs;
    this.#utilization = utilization;
    this.#onPeriod = onPeriod;
    this.#turnedMs = clock.monotonicMs();
    this.#wait();
  }

  get sinceTurnMs(): number {
    return this.#clock.monotonicMs() - this.#turnedMs;
  }

  #wait(): void {
    this.#clock.setTimer(this.#periodMs, () => {
      const lateMs = this.sinceTurnMs - this.#periodMs;
      this.#turnedMs = this.#clock.monotonicMs();
      // A timer that is less than a period late was merely queued, which does not count as a stall.
      this.#onPeriod(this.#utilization(), lateMs > this.#periodMs ? lateMs : 0);
      this.#wait();
    });
  }
}
