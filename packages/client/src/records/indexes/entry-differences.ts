/**
 * Compares the entries that a bucket's records need with those that are stored, in constant memory.
 *
 * State: a table of cells. An entry's digest picks a cell, and is combined into it by XOR. Invariant: an entry that is
 * both needed and stored cancels out, so only the cells of missing and stale entries are not zero.
 */
import { getRandomValues } from 'node:crypto';

const CELLS = 2 ** 16;

export class EntryDifferences {
  /** A cell has two halves of 32 bits. */
  readonly #cells = new Int32Array(2 * CELLS);
  /** The seeds are random, so that no choice of keys makes two entries cancel out. */
  readonly #seeds = getRandomValues(new Int32Array(3));

  /** Call it once if a record needs the entry, and once if the entry is stored. */
  toggle(entryKey: string, holder: string): void {
    const { at, low, high } = this.#digestOf(entryKey, holder);
    (this.#cells[at] as number) ^= low;
    (this.#cells[at + 1] as number) ^= high;
  }

  get isEmpty(): boolean {
    return this.#cells.every((half) => half === 0);
  }

  /** True for each missing or stale entry, and for the entries that share its cell. */
  mayInclude(entryKey: string, holder: string): boolean {
    const { at } = this.#digestOf(entryKey, holder);
    return this.#cells[at] !== 0 || this.#cells[at + 1] !== 0;
  }

  #digestOf(entryKey: string, holder: string): { at: number; low: number; high: number } {
    let cell = this.#seeds[0] as number;
    let low = this.#seeds[1] as number;
    let high = this.#seeds[2] as number;
    for (const text of [entryKey, ' ', holder])
      for (let at = 0; at < text.length; at += 1) {
        const code = text.charCodeAt(at);
        cell = mixed(cell ^ code);
        low = mixed(low ^ code);
        high = mixed(high + code + cell);
      }
    return { at: 2 * ((cell >>> 0) % CELLS), low, high };
  }
}

/** A bijection that spreads each bit over the others. */
function mixed(bits: number): number {
  const product = Math.imul(bits, 0x85ebca6b);
  return product ^ (product >>> 15);
}
