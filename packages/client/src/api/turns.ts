/**
 * Lets a client's transactions that have met a conflict take turns at their keys, in order of arrival. Random pauses alone would starve
 * some of them, and waste most attempts.
 *
 * Turns only save retries: the commit still checks every read. So a turn may end early, which resolves bodies that hang or that wait for
 * another transaction.
 *
 * State: a queue for each contended key. Invariant: a turn joins all its queues at once, so no two turns wait for each other.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';

const TURN_MS_MAX = 1000;

interface Turn {
  readonly names: readonly string[];
  /** Undefined once the turn has begun. */
  begin: (() => void) | undefined;
}

export class Turns {
  readonly #clock: Clock;
  readonly #queues = new Map<string, Set<Turn>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isContended(key: Uint8Array): boolean {
    return this.#queues.size > 0 && this.#queues.has(bytesToMapKey(key));
  }

  /** Calls `onTurn` once the earlier turns at these keys have ended. Returns a function that ends the turn, or the wait for it. */
  take(keys: readonly Uint8Array[], onTurn: () => void): () => void {
    let cancelTimer: CancelTimer | undefined;
    const end = (): void => {
      cancelTimer?.();
      this.#leave(turn);
    };
    const begin = (): void => {
      turn.begin = undefined;
      cancelTimer = this.#clock.setTimer(TURN_MS_MAX, end);
      onTurn();
    };
    const turn: Turn = { names: keys.map((key) => bytesToMapKey(key)), begin };
    for (const name of turn.names) this.#queues.set(name, (this.#queues.get(name) ?? new Set<Turn>()).add(turn));
    this.#beginIfFirst(turn);
    return end;
  }

  #leave(turn: Turn): void {
    for (const name of turn.names) {
      const queue = this.#queues.get(name);
      if (queue?.delete(turn) === true && queue.size === 0) this.#queues.delete(name);
    }
    for (const name of turn.names) this.#beginIfFirst(this.#firstAt(name));
  }

  #beginIfFirst(turn: Turn | undefined): void {
    if (turn?.begin !== undefined && turn.names.every((name) => this.#firstAt(name) === turn)) turn.begin();
  }

  #firstAt(name: string): Turn | undefined {
    return this.#queues.get(name)?.values().next().value;
  }
}
