/**
 * Reads a range of one version of a tree, part by part. Values in value files are read only for the records that it
 * returns.
 *
 * State: the records that were taken from the tables and not returned yet. A `COLD` read leaves them for the next call.
 */
import type { KeyRange } from '@kvorum/common';
import type { RecordSpan, StateRecord, StateSnapshot } from '../../../core/index.ts';
import { COLD, isWarm, overlap } from '../../../core/storage/cold-read.ts';
import type { SortedTable } from './sorted-table.ts';
import { merged } from './sorted-table.ts';
import type { ValueFiles } from './value-files.ts';
import { ValueReference } from './value-reference.ts';

/**
 * How far a scan reads ahead while it waits for a value: `growth` times the bytes that it has taken, up to `bytesMax`.
 */
const READ_AHEAD = { growth: 8, bytesMax: 256 * 1024 };

type Budget = Parameters<StateSnapshot['next']>[1];

interface Taken {
  readonly record: { readonly key: Uint8Array; value: Uint8Array | undefined };
  readonly bytes: number;
  /** The location of the value, until it has been read. */
  reference: ValueReference | undefined;
}

export class TreeSnapshot implements StateSnapshot {
  readonly close: () => void;
  readonly #records: Iterator<RecordSpan>;
  readonly #values: ValueFiles;
  #budget: Budget;
  readonly #taken: Taken[] = [];
  #takenBytes = 0;
  #returnedBytes = 0;

  constructor(
    tables: readonly SortedTable[],
    values: ValueFiles,
    range: KeyRange,
    reverse: boolean,
    close: () => void,
  ) {
    this.#records = merged(
      tables.map((table) => table.inOrder(range, reverse)),
      reverse,
      ({ start, end }) => this.#budget?.charge(end - start),
    );
    this.#values = values;
    this.close = close;
  }

  next(maxBytes: number, budget?: Budget): readonly StateRecord[] {
    this.#budget = budget;
    this.#take(maxBytes);
    let count = 0;
    let bytes = 0;
    for (; count < this.#taken.length && bytes < maxBytes; count += 1) bytes += (this.#taken[count] as Taken).bytes;
    if (!isWarm(() => this.#readValues(this.#taken.slice(0, count)), undefined)) {
      const aheadBytes = Math.min(READ_AHEAD.bytesMax, READ_AHEAD.growth * (this.#returnedBytes + bytes));
      isWarm((wanted) => this.#take(wanted), aheadBytes);
      this.#readValues(this.#taken.slice(count));
      throw COLD;
    }
    this.#takenBytes -= bytes;
    this.#returnedBytes += bytes;
    return this.#taken.splice(0, count).map(({ record }) => record);
  }

  /** Takes records until `wantedBytes` are waiting, or until the budget is spent and at least one record is waiting. */
  #take(wantedBytes: number): void {
    while (this.#takenBytes < wantedBytes && !(this.#budget?.isSpent === true && this.#taken.length > 0)) {
      const next = this.#records.next();
      if (next.done === true) return;
      const { key, value } = next.value;
      if (value === undefined && this.#budget === undefined) continue;
      const reference = ValueReference.of(next.value);
      const bytes = key.length + ((reference ?? value)?.length ?? 0);
      this.#taken.push({ record: { key, value }, bytes, reference });
      this.#takenBytes += bytes;
    }
  }

  /** A scan adds nothing to the cache, since it would evict the hot values. */
  #readValues(taken: readonly Taken[]): void {
    const bytes = taken.reduce((sum, { reference }) => sum + (reference?.length ?? 0), 0);
    if (bytes === 0) return;
    const { buffer } = Buffer.allocUnsafeSlow(bytes);
    let at = 0;
    overlap(taken, (each) => {
      const { reference } = each;
      if (reference === undefined) return;
      each.record.value = this.#values.read(reference, new Uint8Array(buffer, at, reference.length));
      each.reference = undefined;
      at += reference.length;
    });
  }
}
