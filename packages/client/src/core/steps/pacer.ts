/**
 * Limits how much work of one kind is in flight. Thousands of watches, leases or locks start together when an
 * application starts or an outage ends. They would time out behind each other, and delay the renewals and the
 * application's own calls. The pacer starts them in order, as earlier work completes.
 *
 * State: the weight in flight, and the work that waits. Invariant: while work waits, the limit is reached or a drain is
 * scheduled.
 */
import type { Clock } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { withOutcome } from './errors.ts';
import type { Action, Stop } from './steps.ts';
import { setDeadline } from './steps.ts';

export class Pacer {
  /** When work last succeeded while other work was waiting. */
  advancedMs = -Infinity;
  /** The limit. Work in flight may exceed one that was lowered. */
  weightMax: number;
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #weight = 0;
  #isDrainDue = false;

  constructor(clock: Clock, weightMax: number) {
    this.#clock = clock;
    this.weightMax = weightMax;
  }

  get hasBacklog(): boolean {
    return this.#waiting.size > 0;
  }

  get #mustWait(): boolean {
    return this.hasBacklog || this.#weight >= this.weightMax;
  }

  /**
   * Calls `start` at once if there is capacity, and otherwise in order of arrival. A function that already waits keeps
   * its place.
   */
  run(start: () => void): void {
    if (this.#mustWait) this.#waiting.add(start);
    else start();
  }

  cancel(start: () => void): void {
    this.#waiting.delete(start);
  }

  /** Counts work as in flight, until the first call of the returned function. */
  occupy(weight: number): (hasSucceeded?: boolean) => void {
    let left = weight;
    this.#weight += weight;
    return (hasSucceeded = false) => {
      if (left === 0) return;
      this.#weight -= left;
      left = 0;
      if (!this.hasBacklog) return;
      if (hasSucceeded) this.advancedMs = this.#clock.monotonicMs();
      if (!this.#isDrainDue) this.#clock.defer(() => this.#drain());
      this.#isDrainDue = true;
    };
  }

  /**
   * Makes an action of weight 1 wait for capacity. `strict`: the wait counts against its timeout. `patient`: it waits
   * until no action has succeeded for its timeout, and has the whole timeout once it starts.
   */
  pace<Result>(action: Action<Result>, timing: 'strict' | 'patient'): Action<Result> {
    const counted: Action<Result> = (timeoutMs, done) => {
      const release = this.occupy(1);
      return action(timeoutMs, (outcome) => {
        release(timing === 'patient' && !(outcome instanceof KvorumError));
        done(outcome);
      });
    };
    return (timeoutMs, done) => {
      if (!this.#mustWait) return counted(timeoutMs, done);
      const queuedMs = this.#clock.monotonicMs();
      const leftMs = (): number => Math.max(queuedMs, this.advancedMs) + timeoutMs - this.#clock.monotonicMs();
      const expire = (): void =>
        stop(new KvorumError('timeout', "the deadline passed behind this client's other lease and lock requests"));
      const cancelTimer = setDeadline(this.#clock, leftMs, expire);
      const start = (): void => {
        const restMs = leftMs();
        if (restMs <= 0) return expire();
        cancelTimer();
        stop = counted(timing === 'patient' ? timeoutMs : restMs, done);
      };
      let stop: Stop = (reason) => {
        stop = () => undefined;
        this.cancel(start);
        cancelTimer();
        done(withOutcome(reason, 'not-applied'));
      };
      this.run(start);
      return (reason) => stop(reason);
    };
  }

  #drain(): void {
    this.#isDrainDue = false;
    for (const start of this.#waiting) {
      if (this.#weight >= this.weightMax) return;
      this.#waiting.delete(start);
      start();
    }
  }
}
