/**
 * The keys at which commits have lately conflicted. A batch reserves them before its first attempt, which would most likely be wasted.
 *
 * State: for each such key, how many more batches reserve it.
 */
import { LRUCache } from 'lru-cache';

const KEYS_MAX = 256;
/** The number of batches that reserve a hot key. The next one finds out whether it is still contended. */
const BATCHES = 32;

export class HotKeys {
  readonly #batchesLeft = new LRUCache<string, number>({ max: KEYS_MAX });

  get isEmpty(): boolean {
    return this.#batchesLeft.size === 0;
  }

  add(keys: readonly string[]): void {
    for (const key of keys) this.#batchesLeft.set(key, BATCHES);
  }

  /** The hot ones among the keys of a new batch. */
  take(keys: Iterable<string>): string[] {
    const hot = this.isEmpty ? [] : [...keys].filter((key) => this.#batchesLeft.has(key));
    for (const key of hot) {
      const left = (this.#batchesLeft.get(key) as number) - 1;
      if (left > 0) this.#batchesLeft.set(key, left);
      else this.#batchesLeft.delete(key);
    }
    return hot;
  }
}
