/**
 * Orders the users of each key by arrival: transactions that have had a conflict, a bucket's updates, and the jobs of a
 * Redis gateway.
 *
 * The queue only saves retries: a commit still checks every read. A user may therefore leave before its work is done.
 *
 * State: the positions at each key in use. Invariant: the order of two positions is the same at all keys, so none wait
 * for each other.
 */

export interface QueuePosition {
  readonly keys: readonly string[];
  /** Whether it goes ahead of all positions that have not begun and are not urgent. */
  readonly isUrgent?: boolean;
}

export class KeyQueue<Position extends QueuePosition = QueuePosition> {
  readonly #queues = new Map<string, Set<Position>>();
  /** The positions that have not begun, in order, each with its callback. */
  #waiting = new Map<Position, () => void>();

  get waitingCount(): number {
    return this.#waiting.size;
  }

  firstAt(key: string): Position | undefined {
    return this.#queues.get(key)?.values().next().value;
  }

  /** Calls `onBegin` once the earlier positions at its keys have left, possibly before it returns. */
  join(position: Position, onBegin: () => void): void {
    for (const key of position.keys) {
      const queue = this.#queues.get(key) ?? new Set<Position>();
      const ahead = position.isUrgent && [...queue].filter((each) => each.isUrgent || !this.#waiting.has(each));
      this.#queues.set(key, ahead ? new Set([...ahead, position, ...queue]) : queue.add(position));
    }
    if (this.#isFirst(position)) onBegin();
    else if (position.isUrgent)
      this.#waiting = new Map([
        ...[...this.#waiting].filter(([each]) => each.isUrgent),
        [position, onBegin],
        ...this.#waiting,
      ]);
    else this.#waiting.set(position, onBegin);
  }

  /** Removes positions, whether they have begun or not. Ignores those that are not queued. */
  leave(...positions: Position[]): void {
    const shared = new Set<string>();
    for (const position of positions) {
      this.#waiting.delete(position);
      for (const key of position.keys) {
        const queue = this.#queues.get(key);
        if (queue?.delete(position) === true && queue.size === 0) this.#queues.delete(key);
        else shared.add(key);
      }
    }
    for (const key of shared) this.#beginIfFirst(this.firstAt(key));
  }

  /** Adds to `batch`, while they fit, the positions that wait for nothing else. They begin without their callbacks. */
  gather(batch: Set<Position>, fits: (position: Position) => boolean): void {
    const blocked = new Set<string>();
    for (const position of this.#waiting.keys()) {
      const isNext = position.keys.every((key) => {
        const first = this.firstAt(key) as Position;
        return !blocked.has(key) && (first === position || batch.has(first));
      });
      if (!isNext) for (const key of position.keys) blocked.add(key);
      else if (!fits(position)) return;
      else {
        batch.add(position);
        this.#waiting.delete(position);
      }
    }
  }

  #isFirst(position: Position): boolean {
    return position.keys.every((key) => this.firstAt(key) === position);
  }

  #beginIfFirst(position: Position | undefined): void {
    const onBegin = position && this.#waiting.get(position);
    if (position === undefined || onBegin === undefined || !this.#isFirst(position)) return;
    this.#waiting.delete(position);
    onBegin();
  }
}
