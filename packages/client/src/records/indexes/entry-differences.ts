/**
 * Compares the entries that a bucket's records need with those that are stored, in constant memory.
 *
 * State: a table of cells. An entry's digest picks a cell, and is combined into it by XOR. Invariant: an entry that is
 * both needed and stored cancels out, so only the cells of missing and stale entries are not zero.
 */
import { hash } from 'node:crypto';

const CELLS = 2 ** 16;

export class EntryDifferences {
  readonly #cells = new BigUint64Array(CELLS);
  #nonZeroCells = 0;

  /** Call it once if a record needs the entry, and once if the entry is stored. */
  toggle(entryKey: string, holder: string): void {
    const { cell, bits } = fingerprintOf(entryKey, holder);
    const before = this.#cells[cell] as bigint;
    this.#cells[cell] = before ^ bits;
    if (before === 0n) this.#nonZeroCells += 1;
    if (before === bits) this.#nonZeroCells -= 1;
  }

  get isEmpty(): boolean {
    return this.#nonZeroCells === 0;
  }

  /** True for each missing or stale entry, and for the entries that share its cell. */
  mayInclude(entryKey: string, holder: string): boolean {
    return this.#cells[fingerprintOf(entryKey, holder).cell] !== 0n;
  }
}

function fingerprintOf(entryKey: string, holder: string): { cell: number; bits: bigint } {
  const digest = hash('sha256', `${entryKey} ${holder}`, 'buffer');
  return { cell: digest.readUInt32BE(0) % CELLS, bits: digest.readBigUInt64BE(4) };
}
