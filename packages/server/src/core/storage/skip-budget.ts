/**
 * Bounds the work that one turn spends on records that yield no result: tombstones, and old values that a newer record
 * shadows.
 */

/** A few milliseconds of reading. */
const SKIPPED_BYTES_MAX = 1024 * 1024;
/** Added to the size of each record, so that the budget also bounds their number. */
const RECORD_BYTES = 256;

export class SkipBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax = SKIPPED_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get isSpent(): boolean {
    return this.#bytes >= this.#bytesMax;
  }

  /** Charges for one skipped record of this size. */
  charge(bytes: number): void {
    this.#bytes += RECORD_BYTES + bytes;
  }

  /** Charges for everything that the other budget was charged for. */
  absorb(other: SkipBudget): void {
    this.#bytes += other.#bytes;
  }
}
