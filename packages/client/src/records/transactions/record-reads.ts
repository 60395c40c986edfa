/**
 * The records that one run of a transaction has read through buckets. A put of such a record is a write-back.
 *
 * State: the reads of each record's latest value, and all reads with rounded numbers.
 */
import { equalBytes } from '@kvorum/common';
import type { BucketFormat, Prepared } from '../buckets/bucket-format.ts';
import { numbersIn } from '../buckets/codecs.ts';
import type { RecordRead } from '../buckets/record-read.ts';
import { ValueCopy } from '../buckets/value-copy.ts';
import type { Written } from '../buckets/write-back.ts';

const NOT_YET = new Uint8Array();

export class RecordReads {
  readonly #byFullKey = new Map<string, RecordRead[]>();
  readonly #rounded: RecordRead[] = [];

  add(fullKey: string, read: RecordRead): void {
    const earlier = this.#byFullKey.get(fullKey)?.filter(({ stored }) => equalBytes(stored.value, read.stored.value));
    this.#byFullKey.set(fullKey, [read, ...(earlier ?? [])]);
    if (read.rounded.length > 0) this.#rounded.push(read);
  }

  has(fullKey: string): boolean {
    return this.#byFullKey.has(fullKey);
  }

  /** A put after a delete makes a new record. */
  forget(fullKey: string): void {
    this.#byFullKey.delete(fullKey);
  }

  /** Prepares a transaction's put. */
  prepare(format: BucketFormat<unknown>, key: string, value: unknown): Prepared {
    const written = this.#writeBack(format, key, value);
    if (written === undefined) {
      const prepared = format.prepare(key, value);
      this.#refuseRoundedCopy(prepared.given);
      return prepared;
    }
    const checked = ({ bytes }: Written): Uint8Array => {
      this.#refuseRoundedCopy(bytes);
      return bytes;
    };
    const stored = written instanceof Promise ? written.then(checked) : checked(written);
    if (stored instanceof Promise) stored.catch(() => undefined);
    return { given: NOT_YET, stored };
  }

  /** Prepares the put of an update, which also needs what a reader will get. */
  async prepareAsRead(format: BucketFormat<unknown>, key: string, value: unknown): Promise<Written> {
    return this.#writeBack(format, key, value) ?? format.prepareAsRead(key, value);
  }

  /** Returns `undefined` if the value replaces the whole record. */
  #writeBack(format: BucketFormat<unknown>, key: string, value: unknown): Written | Promise<Written> | undefined {
    const reads = this.#byFullKey.get(format.fullKey(key)) ?? [];
    for (const read of reads) read.refuseRounding();
    const originals = reads.flatMap(({ original }) => original ?? []);
    const [latest] = originals;
    if (latest === undefined || !format.readsOutput) return undefined;
    const returned = new ValueCopy(value);
    if (originals.length === 1) return format.writeBack(key, latest, returned);
    // Each read has its own objects, and the value stems from the read whose objects it contains.
    const objects = new Set(returned.originals);
    const source = originals.find(({ output }) => [...output.originals].some((object) => objects.has(object)));
    return format.writeBack(key, source ?? latest, returned);
  }

  #refuseRoundedCopy(bytes: Uint8Array): void {
    if (this.#rounded.length === 0) return;
    const written = new Set(numbersIn(bytes).map(Number));
    for (const read of this.#rounded) read.refuseRounding((number) => written.has(number));
  }
}
