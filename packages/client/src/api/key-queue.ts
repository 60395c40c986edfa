/**
 * Lets callers take turns at keys, in order of arrival. Transactions that have had a conflict queue here, and so do a bucket's updates.
 *
 * Turns only save retries: a commit still checks every read. A caller may therefore end a turn before its work is done.
 *
 * State: a queue for each key in use. Invariant: a turn joins all its queues at once, so no two turns wait for each other.
 */

export interface Turn {
  readonly keys: readonly string[];
}

export class KeyQueue<Queued extends Turn = Turn> {
  readonly #queues = new Map<string, Set<Queued>>();
  /** The turns that have not begun, each with its callback. */
  readonly #waiting = new Map<Queued, () => void>();

  get waitingCount(): number {
    return this.#waiting.size;
  }

  firstAt(key: string): Queued | undefined {
    return this.#queues.get(key)?.values().next().value;
  }

  /** Calls `onTurn` once the earlier turns at its keys have left, possibly before it returns. */
  join(turn: Queued, onTurn: () => void): void {
    this.#waiting.set(turn, onTurn);
    for (const key of turn.keys) this.#queues.set(key, (this.#queues.get(key) ?? new Set<Queued>()).add(turn));
    this.#beginIfFirst(turn);
  }

  /** Ends the turn, or the wait for it. Does nothing if the turn is not queued. */
  leave(turn: Queued): void {
    this.#waiting.delete(turn);
    for (const key of turn.keys) {
      const queue = this.#queues.get(key);
      if (queue?.delete(turn) === true && queue.size === 0) this.#queues.delete(key);
    }
    for (const key of turn.keys) this.#beginIfFirst(this.firstAt(key));
  }

  #beginIfFirst(turn: Queued | undefined): void {
    const onTurn = turn && this.#waiting.get(turn);
    if (onTurn === undefined || !turn?.keys.every((key) => this.firstAt(key) === turn)) return;
    this.#waiting.delete(turn);
    onTurn();
  }
}
