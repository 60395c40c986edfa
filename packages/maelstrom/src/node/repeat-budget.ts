/**
 * Limits how much a link retransmits: a token bucket, counted in characters. Without it, each message of a burst would
 * repeat the ones before it, and a receiver that is slow to confirm would be sent even more.
 */
import type { Clock } from '@kvorum/common';

const CAPACITY = 16 * 1024;
const REFILL_PER_MS = 160;

interface Sized {
  readonly length: number;
}

export class RepeatBudget {
  readonly #clock: Clock;
  /** Negative while an overdraft is being paid back. */
  #balance = CAPACITY;
  #refilledMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#refilledMs = clock.monotonicMs();
  }

  /** Returns the longest prefix of `items` that the budget covers, and charges for it. */
  take<Item extends Sized>(items: readonly Item[]): readonly Item[] {
    const nowMs = this.#clock.monotonicMs();
    this.#balance = Math.min(CAPACITY, this.#balance + (nowMs - this.#refilledMs) * REFILL_PER_MS);
    this.#refilledMs = nowMs;
    const taken: Item[] = [];
    for (const item of items) {
      if (item.length > this.#balance) break;
      this.#balance -= item.length;
      taken.push(item);
    }
    return taken;
  }

  /**
   * Like {@link take}, but a first item that the budget does not cover may overdraw it, so that large items get their
   * turn.
   */
  takeOrOverdraw<Item extends Sized>(items: readonly Item[]): readonly Item[] {
    const taken = this.take(items);
    const [first] = items;
    if (taken.length > 0 || first === undefined || this.#balance <= 0) return taken;
    this.#balance -= first.length;
    return [first];
  }
}
