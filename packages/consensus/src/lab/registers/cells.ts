/**
 * The durable state of a register replica: a cell for each key, and one hard state for all keys.
 *
 * State: the cells, and which of them have changed since the last write. Invariant: each cell carries the receipt of
 * the write that persists it, so that messages about the cell can wait for that write.
 */
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import type { RegisterPersist, RegisterTypes } from '../replicated-registers.ts';

interface Kept<C> {
  readonly cell: C;
  /** The receipt of the write that persists the cell; 0 for a cell that was recovered from disk. */
  readonly receipt: number;
}

export class Cells<T extends RegisterTypes> {
  readonly #cells = new Map<string, Kept<T['cell']>>();
  readonly #changed = new Set<string>();
  readonly #absent: Kept<T['cell']>;
  #hardState: T['hardState'] | undefined;
  #writes = 0;

  constructor(absent: T['cell'], stored: Iterable<{ readonly key: Uint8Array; readonly cell: T['cell'] }>) {
    this.#absent = { cell: absent, receipt: 0 };
    for (const { key, cell } of stored) this.#cells.set(bytesToMapKey(key), { cell, receipt: 0 });
  }

  get size(): number {
    return this.#cells.size;
  }

  *entries(): Iterable<[key: Uint8Array, cell: T['cell']]> {
    for (const [name, { cell }] of this.#cells) yield [mapKeyToBytes(name), cell];
  }

  get(key: Uint8Array): Kept<T['cell']> {
    return this.#cells.get(bytesToMapKey(key)) ?? this.#absent;
  }

  /** Returns the receipt of the write that will persist the cell. */
  set(key: Uint8Array, cell: T['cell']): number {
    const name = bytesToMapKey(key);
    const receipt = this.#writes + 1;
    this.#cells.set(name, { cell, receipt });
    this.#changed.add(name);
    return receipt;
  }

  setHardState(hardState: T['hardState']): number {
    this.#hardState = hardState;
    return this.#writes + 1;
  }

  /** Returns the write of this step, if anything has changed. */
  takePersist(): RegisterPersist<T> | undefined {
    const hardState = this.#hardState;
    if (hardState === undefined && this.#changed.size === 0) return undefined;
    this.#writes += 1;
    const cells = [...this.#changed].map((name) => {
      const key = mapKeyToBytes(name);
      return { key, cell: this.get(key).cell };
    });
    this.#changed.clear();
    this.#hardState = undefined;
    return { hardState, cells, receipt: this.#writes };
  }
}
