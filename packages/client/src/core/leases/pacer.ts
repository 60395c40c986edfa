/**
 * Bounds the lease and lock actions that a client has in flight. Thousands of them start together when an application
 * starts or an outage ends, and would otherwise queue ahead of the renewals and of the application's own calls.
 *
 * State: the number of actions in flight, and those that wait. Invariants: actions start in the order of their arrival; one waits only
 * while the limit is reached.
 */
import type { Clock } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Action, Stop } from './steps.ts';

/**
 * `strict`: the wait counts against the action's timeout. `patient`: an action waits until none has succeeded for its timeout, and
 * has the whole timeout once it starts.
 */
type Timing = 'strict' | 'patient';

/** @internal */
export class Pacer {
  readonly #clock: Clock;
  readonly #inFlightMax: number;
  readonly #timing: Timing;
  readonly #waiting = new Set<() => void>();
  #inFlight = 0;
  #isStarting = false;
  /** Stays in the past for a strict pacer. */
  #progressMs = -Infinity;

  constructor(clock: Clock, inFlightMax: number, timing: Timing) {
    this.#clock = clock;
    this.#inFlightMax = inFlightMax;
    this.#timing = timing;
  }

  pace<Result>(action: Action<Result>): Action<Result> {
    const counted: Action<Result> = (timeoutMs, done) => {
      this.#inFlight += 1;
      return action(timeoutMs, (outcome) => {
        this.#inFlight -= 1;
        if (this.#timing === 'patient' && !(outcome instanceof KvorumError))
          this.#progressMs = this.#clock.monotonicMs();
        this.#startWaiting();
        done(outcome);
      });
    };
    return (timeoutMs, done) => {
      if (this.#inFlight < this.#inFlightMax && this.#waiting.size === 0) return counted(timeoutMs, done);
      const queuedMs = this.#clock.monotonicMs();
      const leftMs = (): number => Math.max(queuedMs, this.#progressMs) + timeoutMs - this.#clock.monotonicMs();
      const expire = (): void =>
        stop(new KvorumError('timeout', "the deadline passed behind this client's other lease and lock requests"));
      const onTimer = (): void => {
        const delayMs = leftMs();
        if (delayMs > 0) cancelTimer = this.#clock.setTimer(Math.ceil(delayMs), onTimer);
        else expire();
      };
      let cancelTimer = timeoutMs < Infinity ? this.#clock.setTimer(timeoutMs, onTimer) : undefined;
      const start = (): void => {
        const restMs = leftMs();
        if (restMs <= 0) return expire();
        this.#waiting.delete(start);
        cancelTimer?.();
        stop = counted(this.#timing === 'patient' ? timeoutMs : restMs, done);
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
        if (this.#inFlight >= this.#inFlightMax) break;
        start();
      }
      this.#isStarting = false;
    });
  }
}
