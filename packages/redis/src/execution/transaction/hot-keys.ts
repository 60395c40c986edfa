/**
 * The keys on which commits have recently conflicted. A batch reserves them before its first attempt, which would
 * otherwise most likely be wasted.
 *
 * State: for each such key, how many more batches reserve it.
 */
import { LRUCache } from 'lru-cache';

const KEYS_MAX = 256;
/**
 * The number of batches that reserve a hot key. The batch after them runs without the reservation, and so finds out
 * whether the key is still contended.
 */
const RESERVING_BATCHES = 32;

export class HotKeys {
  readonly #batchesLeft = new LRUCache<string, number>({ max: KEYS_MAX });

  get isEmpty(): boolean {
    return this.#batchesLeft.size === 0;
  }

  add(keys: readonly string[]): void {
    for (const key of keys) this.#batchesLeft.set(key, RESERVING_BATCHES);
  }

  /** Returns the hot keys among those of a new batch, and counts the batch against each. */
  take(keys: Iterable<string>): string[] {
    if (this.isEmpty) return [];
    const hot = [...keys].filter((key) => this.#batchesLeft.has(key));
    for (const key of hot) {
      const left = (this.#batchesLeft.get(key) as number) - 1;
      if (left > 0) this.#batchesLeft.set(key, left);
      else this.#batchesLeft.delete(key);
    }
    return hot;
  }
}
