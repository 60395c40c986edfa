/**
 * Implements the Clock port with timers that the fake timers of a test framework do not affect. A client that set a
 * timer on a fake clock would wait for it forever.
 *
 * The functions of `node:timers` are captured when this module loads. Sinon, Vitest and `node:test` replace those too,
 * so if they are already fake, substitutes use the timers that Node.js keeps for itself.
 */
import { Socket } from 'node:net';
// The global `performance` is a getter, which costs as much as reading the clock.
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';
import { scheduler } from 'node:timers/promises';
import type { MessagePort } from 'node:worker_threads';
import { MessageChannel } from 'node:worker_threads';
import type { CancelTimer, Clock } from '@kvorum/common';

export interface RealTimer {
  /** Stops the timer from keeping the process alive. */
  unref(): unknown;
  close(): unknown;
}

const { setImmediate, setTimeout } = timers;

export const realTimers: {
  setTimeout(callback: () => void, delayMs: number): RealTimer;
  setImmediate(callback: () => void): unknown;
} = {
  setTimeout: isFake(setTimeout) ? socketTimeout : setTimeout,
  setImmediate: isFake(setImmediate) ? (callback) => scheduler.yield().then(callback) : setImmediate,
};

const LoadedDate = Date;

/** A fake date that a test advances would look like a freeze of the process. */
const realWallMs: () => number = !('clock' in LoadedDate || 'isMock' in LoadedDate)
  ? () => LoadedDate.now()
  : () => Math.floor(performance.timeOrigin + performance.now());

/** The fakes of Sinon, Vitest and Jest refer to their clock; those of `node:test` are bound methods. */
function isFake(timer: { readonly name: string }): boolean {
  return 'clock' in timer || timer.name.startsWith('bound ');
}

/**
 * The substitute timers that must keep the process alive. A socket's timeout does not do that, so an open message port
 * does it for them.
 */
const referenced = new Set<Socket>();
let port: MessagePort | undefined;

/** A substitute timer, built on the idle timeout of a socket that never connects. */
function socketTimeout(callback: () => void, delayMs: number): RealTimer {
  const socket = new Socket();
  const unref = (): void => {
    referenced.delete(socket);
    if (referenced.size === 0) port?.unref();
  };
  referenced.add(socket);
  (port ??= new MessageChannel().port1).ref();
  socket.setTimeout(Math.max(1, delayMs), () => {
    unref();
    callback();
  });
  const close = (): void => {
    unref();
    socket.setTimeout(0);
  };
  return { unref, close };
}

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
