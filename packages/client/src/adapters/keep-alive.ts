/**
 * Keeps the process alive for a client whose sockets and timers do not.
 *
 * State: the number of tasks in progress. Invariant: one timer is set while that number is above zero.
 */
import type { CancelTimer } from '@kvorum/common';
import { SystemClock } from './system-clock.ts';

const doNothing = (): void => undefined;

export class KeepAlive {
  readonly #clock = new SystemClock();
  #tasks = 0;
  #cancelTimer: CancelTimer = doNothing;

  get isIdle(): boolean {
    return this.#tasks === 0;
  }

  begin(): void {
    this.#tasks += 1;
    if (this.#tasks === 1) this.#cancelTimer = this.#clock.setTimer(Infinity, doNothing);
  }

  end(): void {
    this.#tasks -= 1;
    if (this.#tasks === 0) this.#cancelTimer();
  }

  /** From now on no task keeps the process alive. A function of the application may never return. */
  close(): void {
    this.#clock.release();
  }
}
