/**
 * Orders the users of each key by arrival: transactions that have had a conflict, a bucket's updates, and the jobs of a
 * Redis gateway.
 *
 * There is one exception to that order: an ordinary position that still waits gives way to an urgent one. No position
 * overtakes one that is urgent or has begun.
 *
 * The queue only saves retries: a commit still checks every read. A user may therefore leave before its work is done.
 *
 * State: the positions at each key in use. Invariant: the order of two positions is the same at all keys, so none wait
 * for each other.
 */

export interface QueuePosition {
  readonly keys: readonly string[];
  /** Whether it overtakes the ordinary positions that still wait. */
  readonly isUrgent?: boolean;
}

export class KeyQueue<Position extends QueuePosition = QueuePosition> {
  readonly #queues = new Map<string, Set<Position>>();
  /** The positions that have not begun, in order, each with its callback. */
  readonly #waiting = new Map<Position, () => void>();

  get waitingCount(): number {
    return this.#waiting.size;
  }

  firstAt(key: string): Position | undefined {
    return this.#queues.get(key)?.values().next().value;
  }

  nextAt(key: string, position: Position): Position | undefined {
    let previous: Position | undefined;
    for (const each of this.#queues.get(key) ?? []) {
      if (previous === position) return each;
      previous = each;
    }
    return undefined;
  }

  /** Calls `onBegin` once the earlier positions at its keys have left, possibly before it returns. */
  join(position: Position, onBegin: () => void): void {
    for (const key of position.keys) {
      const queue = this.#queues.get(key) ?? new Set<Position>();
      queue.add(position);
      if (position.isUrgent) this.#overtakeIn(queue);
      this.#queues.set(key, queue);
    }
    if (this.#isFirst(position)) {
      onBegin();
      return;
    }
    this.#waiting.set(position, onBegin);
    if (position.isUrgent) this.#overtakeAmongWaiting();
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

  #givesWay(position: Position): boolean {
    return !position.isUrgent && this.#waiting.has(position);
  }

  /** Moves the positions that give way to the end of a key's queue. They keep their order. */
  #overtakeIn(queue: Set<Position>): void {
    const overtaken = [...queue].filter((position) => this.#givesWay(position));
    for (const position of overtaken) {
      queue.delete(position);
      queue.add(position);
    }
  }

  /** Does the same for the order in which `gather` visits the waiting positions. */
  #overtakeAmongWaiting(): void {
    const overtaken = [...this.#waiting].filter(([position]) => this.#givesWay(position));
    for (const [position, onBegin] of overtaken) {
      this.#waiting.delete(position);
      this.#waiting.set(position, onBegin);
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
