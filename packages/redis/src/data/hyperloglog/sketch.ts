/**
 * A HyperLogLog as a string, in the format that the opening comment of Redis's hyperloglog.c specifies. The header is
 * `HYLL`, a byte for the encoding, three unused bytes, and a cached count of 64 bits in little-endian order, whose top
 * bit marks it as stale. The body holds the registers.
 *
 * Invariant: a changed sketch has a stale count, so that a Redis which receives it counts again.
 *
 * The 16,384 registers are run-length encoded (sparse) up to 3,000 bytes, and otherwise take 6 bits each (dense). Redis
 * can encode the same registers with other bytes. A count that Redis has cached in the header is used.
 */
import { fail, toBytes } from '../../resp/reply.ts';
import { addToDense, DENSE_BYTES, encodeDense, mergeDense } from './dense.ts';
import { estimate } from './estimate.ts';
import type { Registers } from './registers.ts';
import { emptyRegisters, placeOf, raise } from './registers.ts';
import { encodeSparse, mergeSparse } from './sparse.ts';

const DENSE_START = 'HYLL\0';
const SPARSE_START = 'HYLL\x01';
const COUNT_OFFSET = 8;
const HEADER_BYTES = 16;
const STALE_HEADER_END = '\x80'.padStart(HEADER_BYTES - DENSE_START.length, '\0');
/** The default of Redis's `hll-sparse-max-bytes`, which includes the header. */
const SPARSE_BYTES_MAX = 3000;

export class Sketch {
  readonly value: string;
  readonly #isDense: boolean;

  /** Fails for a string that is no HyperLogLog. The runs of a sparse one are checked when they are read. */
  constructor(value: string) {
    this.value = value;
    this.#isDense = value.startsWith(DENSE_START) && value.length === HEADER_BYTES + DENSE_BYTES;
    const isSparse = value.startsWith(SPARSE_START) && value.length >= HEADER_BYTES;
    if (!this.#isDense && !isSparse) fail('WRONGTYPE Key is not a valid HyperLogLog string value.');
  }

  /** Encodes the registers, sparsely if they fit. */
  static of(registers: Registers): Sketch {
    const body = encodeSparse(registers, SPARSE_BYTES_MAX - HEADER_BYTES);
    return body === undefined ? sketchOf(DENSE_START, encodeDense(registers)) : sketchOf(SPARSE_START, body);
  }

  #body(): string {
    return this.value.slice(HEADER_BYTES);
  }

  count(): bigint {
    const cached = toBytes(this.value.slice(COUNT_OFFSET, HEADER_BYTES)).readBigInt64LE();
    return cached >= 0n ? cached : estimate(this.registers());
  }

  registers(): Registers {
    const registers = emptyRegisters();
    this.mergeInto(registers);
    return registers;
  }

  mergeInto(registers: Registers): void {
    if (this.#isDense) mergeDense(registers, this.#body());
    else mergeSparse(registers, this.#body());
  }

  /** Returns a sketch that also counts the elements, or this one if no register changes. */
  with(elements: readonly string[]): Sketch {
    if (elements.length === 0) return this;
    if (this.#isDense) {
      const body = addToDense(this.#body(), elements);
      return body === undefined ? this : sketchOf(DENSE_START, body);
    }
    const registers = this.registers();
    let hasChanged = false;
    for (const element of elements) {
      const { index, rank } = placeOf(element);
      if (raise(registers, index, rank)) hasChanged = true;
    }
    return hasChanged ? Sketch.of(registers) : this;
  }
}

/** Its body is one run of all registers. */
export const EMPTY_SKETCH = sketchOf(SPARSE_START, '\x7f\xff');

function sketchOf(start: string, body: string): Sketch {
  return new Sketch(start + STALE_HEADER_END + body);
}
