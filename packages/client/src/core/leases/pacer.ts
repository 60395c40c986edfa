/**
 * Bounds the lease and lock requests that a client has in flight in one group. Thousands of them start together when an application
 * starts or an outage ends, and would otherwise queue ahead of the renewals and of the application's own calls.
 *
 * State: the number of actions in flight, and those that wait. Invariants: actions start in the order of their arrival; one waits only
 * while the limit is reached; the wait counts against its timeout.
 */
import type { Clock } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Action, Stop } from './steps.ts';

export const IN_FLIGHT_MAX = 512;

export class Pacer {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #inFlight = 0;
  #isStarting = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  pace<Result>(action: Action<Result>): Action<Result> {
    const counted: Action<Result> = (timeoutMs, done) => {
      this.#inFlight += 1;
      return action(timeoutMs, (outcome) => {
        this.#inFlight -= 1;
        this.#startWaiting();
        done(outcome);
      });
    };
    return (timeoutMs, done) => {
      if (this.#inFlight < IN_FLIGHT_MAX && this.#waiting.size === 0) return counted(timeoutMs, done);
      const deadlineMs = this.#clock.monotonicMs() + timeoutMs;
      const expire = (): void =>
        stop(new KvorumError('timeout', "the deadline passed behind this client's other lease and lock requests"));
      const cancelTimer = timeoutMs < Infinity ? this.#clock.setTimer(timeoutMs, expire) : undefined;
      const start = (): void => {
        const leftMs = deadlineMs - this.#clock.monotonicMs();
        if (leftMs <= 0) return expire();
        this.#waiting.delete(start);
        cancelTimer?.();
        stop = counted(leftMs, done);
      };
      let stop: Stop = ({ code, message, cause }) => {
        if (!this.#waiting.delete(start)) return;
        cancelTimer?.();
        done(new KvorumError(code, message, { cause, outcome: 'not-applied' }));
      };
      this.#waiting.add(start);
      return (reason) => stop(reason);
    };
  }

  /** Deferred, so that the actions that one reply makes way for start together. */
  #startWaiting(): void {
    if (this.#isStarting || this.#waiting.size === 0) return;
    this.#isStarting = true;
    this.#clock.defer(() => {
      for (const start of this.#waiting) {
        if (this.#inFlight >= IN_FLIGHT_MAX) break;
        start();
      }
      this.#isStarting = false;
    });
  }
}
