/**
 * Reads a list of storage keys for a flush, in as few steps as the storage allows, and hands out their records in
 * order.
 */
import { Writer } from '@kvorum/common';
import { isHidden } from '@kvorum/common/internal';
import { FoundRecords } from '../../storage/look-up.ts';
import type { FlushSteps } from '../../storage/record-span.ts';
import { MACHINE_RECORD } from '../state-machine.ts';
import { copyKeyRecordBody, valueStartOf } from './key-record.ts';
import { ABSENT, UNKNOWN } from './replaced-values.ts';

export class Lookups {
  readonly #keys = new Writer(new Uint8Array(0));
  /** The offset of each key. */
  readonly #starts: number[] = [];
  #found: FoundRecords | undefined;
  #taken = 0;
  #takenAtRefill = 0;

  /** Creates the lookups for the records of these keys of users. */
  static of(keys: readonly Uint8Array[]): Lookups {
    const lookups = new Lookups();
    for (const key of keys)
      lookups
        .add()
        .uint(1 + key.length)
        .u8(MACHINE_RECORD)
        .raw(key);
    return lookups;
  }

  /** Returns the writer for the next key, which goes with its length. */
  add(): Writer {
    this.#starts.push(this.#keys.length);
    return this.#keys;
  }

  get isEmpty(): boolean {
    return this.#taken === this.#takenAtRefill + (this.#found?.count ?? 0);
  }

  /**
   * Looks up the next keys, at most twice as many as were last answered. After a partial answer, a request for all the
   * other keys would waste most of its reads.
   */
  *refill(): FlushSteps {
    const count = 2 * (this.#found?.count ?? Infinity);
    this.#takenAtRefill = this.#taken;
    const keys = this.#keys.written.subarray(this.#starts[this.#taken], this.#starts[this.#taken + count]);
    this.#found = new FoundRecords((yield { type: 'look-up', keys }) as Uint8Array);
  }

  /**
   * Takes a key's record, and writes its body; nothing if it is absent. Returns the size of its value, or `ABSENT`.
   * Returns `UNKNOWN` for a link, of which quotas need more than the size.
   */
  takeBody(writer: Writer): number {
    const found = this.#found as FoundRecords;
    const place = this.#taken++ - this.#takenAtRefill;
    const start = found.startOf(place);
    const end = found.endOf(place);
    if (start === end) return ABSENT;
    copyKeyRecordBody(writer, found.bytes, start, end);
    const valueStart = valueStartOf(found.bytes, start);
    return isHidden(found.bytes, valueStart, end) ? UNKNOWN : end - valueStart;
  }

  takeValue(): Uint8Array | undefined {
    const record = this.take();
    return record?.subarray(valueStartOf(record, 0));
  }

  take(): Uint8Array | undefined {
    return this.#found?.at(this.#taken++ - this.#takenAtRefill);
  }
}
