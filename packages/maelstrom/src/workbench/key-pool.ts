/**
 * The keys that a load uses. As in Maelstrom, a key is retired after a number of writes and the next integer takes its
 * slot, so a long run touches many keys.
 */
import type { LoadOptions } from './workload.ts';

export class KeyPool {
  readonly #slots: { key: number; writes: number }[];
  readonly #writesPerKeyMax: number;
  #nextKey: number;

  constructor({ keyCount, writesPerKeyMax }: LoadOptions) {
    this.#slots = Array.from({ length: keyCount }, (_, key) => ({ key, writes: 0 }));
    this.#writesPerKeyMax = writesPerKeyMax;
    this.#nextKey = keyCount;
  }

  /** The keys in use, by slot. */
  get active(): readonly number[] {
    return this.#slots.map(({ key }) => key);
  }

  /** The lowest key that has never been in use. */
  get nextKey(): number {
    return this.#nextKey;
  }

  /** Counts a write to the key in that slot. Returns the key and its number of writes, this one included. */
  write(slot: number): { readonly key: number; readonly writes: number } {
    const { key, writes: before } = this.#slots[slot] as { key: number; writes: number };
    const writes = before + 1;
    this.#slots[slot] = writes < this.#writesPerKeyMax ? { key, writes } : { key: this.#nextKey++, writes: 0 };
    return { key, writes };
  }
}
