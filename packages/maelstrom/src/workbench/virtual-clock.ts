/** A virtual clock. Time advances as fast as the timers' callbacks run, and in the same order in every run. */
import TinyQueue from 'tinyqueue';
import type { CancelTimer, Clock } from '@kvorum/common';

/** 2026-01-01. */
const EPOCH_MS = 1_767_225_600_000;

interface Timer {
  readonly atMs: number;
  readonly number: number;
  callback: (() => void) | undefined;
}

export class VirtualClock implements Clock {
  #nowMs = 0;
  #lastNumber = 0;
  readonly #timers = new TinyQueue<Timer>([], (a, b) => a.atMs - b.atMs || a.number - b.number);

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return EPOCH_MS + Math.floor(this.#nowMs);
  }

  setTimer(delayMs: number, callback: () => void): CancelTimer {
    this.#lastNumber += 1;
    const timer: Timer = { atMs: this.#nowMs + Math.max(0, delayMs), number: this.#lastNumber, callback };
    this.#timers.push(timer);
    return () => {
      timer.callback = undefined;
    };
  }

  defer(callback: () => void): void {
    this.setTimer(0, callback);
  }

  /** Runs timers until the promise has settled, and returns its result. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const end = (): void => {
      settled = true;
    };
    promise.then(end, end);
    await turn();
    while (!settled) {
      const timer = this.#timers.pop();
      if (timer === undefined) throw new Error('nothing is left to happen, and the run has not ended');
      if (timer.callback === undefined) continue;
      this.#nowMs = timer.atMs;
      timer.callback();
      await turn();
    }
    return promise;
  }
}

/** Resolves after all pending promise callbacks have run. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
