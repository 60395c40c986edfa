/**
 * The records that one run of a transaction has read. A bucket's put of such a record is a write-back.
 *
 * State: the reads of each record's latest value, and all reads with rounded numbers. A record's name is its
 * stored key as a map key.
 */
import type { Versioned } from '@kvorum/common';
import { bytesToMapKey, equalBytes } from '@kvorum/common';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { BucketFormat, Prepared } from '../buckets/bucket-format.ts';
import { numbersIn } from '../buckets/codecs.ts';
import { CheckedPut } from '../buckets/conditions.ts';
import type { RecordRead } from '../buckets/record-read.ts';
import { ValueCopy } from '../buckets/value-copy.ts';
import type { Written } from '../buckets/write-back.ts';

const NOT_YET = new Uint8Array();

export class RecordReads {
  readonly #byName = new Map<string, RecordRead[]>();
  /** The values that were read outside any bucket, by name. */
  readonly #bytesByName = new Map<string, Versioned>();
  readonly #rounded: RecordRead[] = [];

  add(fullKey: string, read: RecordRead): void {
    const name = nameOf(fullKey);
    const earlier = this.#byName.get(name)?.filter(({ stored }) => equalBytes(stored.value, read.stored.value));
    this.#byName.set(name, [read, ...(earlier ?? [])]);
    if (read.rounded.length > 0) this.#rounded.push(read);
  }

  addBytes(key: Uint8Array, { value, version }: Versioned): void {
    this.#bytesByName.set(bytesToMapKey(key), { value: new Uint8Array(value), version });
  }

  has(fullKey: string): boolean {
    const name = nameOf(fullKey);
    return this.#byName.has(name) || this.#bytesByName.has(name);
  }

  /** A put after a delete makes a new record. */
  forget(name: string): void {
    this.#byName.delete(name);
    this.#bytesByName.delete(name);
  }

  /** Prepares a transaction's put. */
  prepare(format: BucketFormat<unknown>, key: string, value: unknown): Prepared {
    const written = this.#writeOverBytes(format, key, value) ?? this.#writeBack(format, key, value);
    if (written === undefined) {
      const prepared = format.prepare(key, value);
      this.#refuseRoundedCopy(prepared.given);
      return prepared;
    }
    const checked = ({ bytes }: Pick<Written, 'bytes'>): Uint8Array => {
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

  /** Returns `undefined` unless the record was read only outside buckets. The put then works like a checked one. */
  #writeOverBytes(
    format: BucketFormat<unknown>,
    key: string,
    value: unknown,
  ): Promise<{ bytes: Uint8Array }> | undefined {
    const name = nameOf(format.fullKey(key));
    const stored = this.#bytesByName.get(name);
    if (stored === undefined || this.#byName.has(name)) return undefined;
    const put = new CheckedPut(format, key, value);
    return put.findingIn(stored).then(async (finding) => ({ bytes: await put.bytesAfter(finding) }));
  }

  /** Returns `undefined` if the value replaces the whole record. */
  #writeBack(format: BucketFormat<unknown>, key: string, value: unknown): Written | Promise<Written> | undefined {
    const reads = this.#byName.get(nameOf(format.fullKey(key))) ?? [];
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

function nameOf(fullKey: string): string {
  return bytesToMapKey(keyBytes(fullKey));
}
