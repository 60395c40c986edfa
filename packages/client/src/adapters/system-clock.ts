/** Implements the Clock port with the timers of Node.js. */
// The global `performance` is a getter, which costs as much as reading the clock.
import { performance } from 'node:perf_hooks';
import type { CancelTimer, Clock } from '@kvorum/common';
import type { RealTimer } from './real-timers.ts';
import { realTimers, realWallMs } from './real-timers.ts';

/** The longest delay that setTimeout supports. A longer one would fire at once. */
const DELAY_MS_MAX = 2 ** 31 - 1;

/** The `Clock` port, implemented with Node.js timers. Fake timers do not affect it. */
export class SystemClock implements Clock {
  readonly #timers = new Set<RealTimer>();
  #released = false;

  /** Returns `performance.now()`: a time in milliseconds that never goes back. */
  monotonicMs(): number {
    return performance.now();
  }

  /** Returns the milliseconds since the Unix epoch. The value jumps when the system's clock is set. */
  wallMs(): number {
    return realWallMs();
  }

  /**
   * Calls `callback` once after `delayMs`, which may exceed the limit of `setTimeout`.
   *
   * @returns A function that cancels the timer.
   */
  setTimer(delayMs: number, callback: () => void): CancelTimer {
    if (delayMs > DELAY_MS_MAX) return this.#setLongTimer(delayMs, callback);
    // Node.js 22 prints a warning for a negative delay.
    if (delayMs < 0) return this.setTimer(0, callback);
    const timer = realTimers.setTimeout(() => {
      this.#timers.delete(timer);
      callback();
    }, delayMs);
    if (this.#released) timer.unref();
    this.#timers.add(timer);
    return () => {
      timer.close();
      this.#timers.delete(timer);
    };
  }

  #setLongTimer(delayMs: number, callback: () => void): CancelTimer {
    let cancel = this.setTimer(DELAY_MS_MAX, () => (cancel = this.setTimer(delayMs - DELAY_MS_MAX, callback)));
    return () => cancel();
  }

  /** Calls `callback` after the I/O events of the event loop's current turn, as `setImmediate` does. */
  defer(callback: () => void): void {
    realTimers.setImmediate(callback);
  }

  /** Stops current and future timers from keeping the process alive. They still fire while it runs. */
  release(): void {
    this.#released = true;
    for (const timer of this.#timers) timer.unref();
  }
}

/** A clock whose timers never keep the process alive. */
export const backgroundClock = new SystemClock();
backgroundClock.release();

export function delay(delayMs: number): Promise<void> {
  return new Promise((resolve) => realTimers.setTimeout(resolve, delayMs));
}
