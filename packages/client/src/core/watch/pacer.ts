/**
 * Limits how much work of one kind is in flight. The rest starts in order as earlier work completes, so it goes as fast as client and
 * servers manage, and no attempt times out behind thousands of others.
 *
 * State: the weight in flight, and the work that waits. Invariant: while work waits, the limit is reached or a drain is scheduled.
 */
import type { Clock } from '@kvorum/common';

export class Pacer {
  /** When work last succeeded while other work was waiting. */
  advancedMs = -Infinity;
  readonly #clock: Clock;
  readonly #weightMax: number;
  readonly #waiting = new Set<() => void>();
  #weight = 0;
  #isDrainDue = false;

  constructor(clock: Clock, weightMax: number) {
    this.#clock = clock;
    this.#weightMax = weightMax;
  }

  get hasBacklog(): boolean {
    return this.#waiting.size > 0;
  }

  /** Calls `start` at once if there is capacity, and otherwise in its turn. A function that already waits keeps its place. */
  run(start: () => void): void {
    if (this.hasBacklog || this.#weight >= this.#weightMax) this.#waiting.add(start);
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

  #drain(): void {
    this.#isDrainDue = false;
    for (const start of this.#waiting) {
      if (this.#weight >= this.#weightMax) return;
      this.#waiting.delete(start);
      start();
    }
  }
}
