/**
 * The compactions of a tree that are in progress. A large one takes minutes, so newer tables are compacted beside it.
 * Otherwise they would pile up until flushes had to wait, and the unflushed state would fill the memory.
 *
 * State: each compaction with its tables. Invariant: a new one takes only tables that are newer than those of all
 * others.
 */
const RUNNING_MAX = 3;

export class RunningMerges<Table> {
  readonly #running = new Map<Promise<void>, readonly Table[]>();

  get size(): number {
    return this.#running.size;
  }

  get isFull(): boolean {
    return this.size >= RUNNING_MAX;
  }

  /** The tables that are newer than all that are being compacted. `tables`: the newest first. */
  freeOf(tables: readonly Table[]): readonly Table[] {
    const taken = new Set([...this.#running.values()].flat());
    const first = tables.findIndex((table) => taken.has(table));
    return first < 0 ? tables : tables.slice(0, first);
  }

  /** Tracks a compaction. If it succeeds, `onMerged` is called after it has been removed from the running ones. */
  add(tables: readonly Table[], merge: Promise<void>, onMerged: () => void): void {
    const ended: Promise<void> = merge.finally(() => this.#running.delete(ended)).then(onMerged, () => undefined);
    this.#running.set(ended, tables);
  }

  /** Resolves when any running compaction has ended. At least one must be running. */
  next(): Promise<void> {
    return Promise.race(this.#running.keys());
  }
}
