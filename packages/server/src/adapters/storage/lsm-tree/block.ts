/**
 * A block is a sorted run of records: either the unit in which a table is read and verified, or records in memory. It
 * holds the records, then the offset of each, then their count (four bytes each). A record is the length of its key
 * (two bytes), the key and the value. The highest bit of the length marks a tombstone, and the next bit marks a
 * reference in place of the value.
 *
 * A reference is the value's CRC-32 (four bytes), then its length, file number and offset (`uint` each). A reference
 * that a newer record shadows may point to bytes that are gone.
 */
import type { KeyRange } from '@kvorum/common';
import { Writer } from '@kvorum/common';
import type { StateRecord } from '../../../core/index.ts';
import { compareKey, countBefore, RecordSpan, spansOf } from '../../../core/index.ts';
import type { Found, SortedTable } from './sorted-table.ts';
import { REMOVED } from './sorted-table.ts';
import { ValueReference } from './value-reference.ts';

const HEAD_BYTES = 2;
const REMOVED_BIT = 0x8000;
const REFERENCE_BIT = 0x4000;
const KEY_LENGTH_BITS = REFERENCE_BIT - 1;
const NO_PREFIX: Uint8Array = new Uint8Array();

/** The space that a record takes in a block, with its head and its offset. */
export function storedBytes({ start, end }: RecordSpan): number {
  return HEAD_BYTES + end - start + 4;
}

/** The space that a record takes, including the value that it refers to. */
export function totalBytes(record: RecordSpan): number {
  return storedBytes(record) + (ValueReference.of(record)?.length ?? 0);
}

export function writeRecord(
  writer: Writer,
  { bytes, start, valueStart, end, isRemoved, isReference }: RecordSpan,
  prefix = NO_PREFIX,
): void {
  const head =
    (prefix.length + valueStart - start) | (isRemoved ? REMOVED_BIT : 0) | (isReference === true ? REFERENCE_BIT : 0);
  writer
    .u8(head >>> 8)
    .u8(head)
    .part(prefix, 0, prefix.length)
    .part(bytes, start, end);
}

/** Returns the key of the first record in the bytes. */
export function firstKeyOf(bytes: Uint8Array): Uint8Array {
  const head = ((bytes[0] as number) << 8) | (bytes[1] as number);
  return bytes.subarray(HEAD_BYTES, HEAD_BYTES + (head & KEY_LENGTH_BITS));
}

/** Appends a block to a writer. */
export class BlockWriter {
  readonly #writer: Writer;
  readonly #start: number;
  readonly #starts: number[] = [];

  constructor(writer: Writer) {
    this.#writer = writer;
    this.#start = writer.length;
  }

  get bytes(): number {
    return this.#writer.length - this.#start;
  }

  /** Appends a record. Records must be added in key order. `prefix` is prepended to the key. */
  add(record: RecordSpan, prefix?: Uint8Array): void {
    this.#starts.push(this.bytes);
    writeRecord(this.#writer, record, prefix);
  }

  /** Returns a view of the finished block. */
  finish(): Uint8Array {
    for (const start of this.#starts) this.#writer.u32(start);
    this.#writer.u32(this.#starts.length);
    return this.#writer.written.subarray(this.#start);
  }
}

export class Block implements SortedTable {
  readonly bytes: Uint8Array;
  /** The number of records. */
  readonly length: number;
  readonly #startsAt: number;

  /** Wraps an encoded block, which must have been verified. */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.length = u32At(bytes, bytes.length - 4);
    this.#startsAt = bytes.length - 4 * (this.length + 1);
  }

  get recordBytes(): number {
    return this.bytes.length - 4;
  }

  recordAt(fraction: number): RecordSpan {
    const offset = fraction * this.#startsAt;
    return this.show(countBefore(this.length, (place) => this.#startOf(place) <= offset) - 1, new RecordSpan());
  }

  /** The record at this offset, if each were followed by the value that it refers to. */
  recordWithValueAt(offset: number): RecordSpan {
    const record = new RecordSpan();
    for (let place = 0, end = 0; place < this.length && end <= offset; place += 1)
      end += totalBytes(this.show(place, record));
    return record;
  }

  /** How many records have a lower key. */
  countBefore(key: Uint8Array): number {
    const place = this.placeOf(key);
    return place < 0 ? ~place : place;
  }

  /**
   * Returns the index of the last record whose key is at most `key`, or -1. It checks the ends first, since most keys
   * lie outside a table.
   */
  floorOf(key: Uint8Array): number {
    if (this.length === 0 || this.#compare(key, 0) < 0) return -1;
    if (this.#compare(key, this.length - 1) >= 0) return this.length - 1;
    const place = this.placeOf(key);
    return place < 0 ? ~place - 1 : place;
  }

  #compare(key: Uint8Array, place: number): number {
    return compareKey(key, this.bytes, this.#startOf(place) + HEAD_BYTES, this.valueStart(place));
  }

  /** Returns the index of the key's record or, if there is none, the complement (`~`) of its insertion point. */
  placeOf(key: Uint8Array): number {
    const { bytes } = this;
    let low = 0;
    let high = this.length;
    // A prefix that the key shares with both bounds is shared by all records between them, so comparisons skip it
    // (Manber and Myers, "Suffix Arrays", 1993, section 2).
    let sameAsLow = 0;
    let sameAsHigh = 0;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const start = this.#startOf(middle) + HEAD_BYTES;
      const length = this.#headAt(start - HEAD_BYTES) & KEY_LENGTH_BITS;
      const shorter = Math.min(length, key.length);
      let same = Math.min(sameAsLow, sameAsHigh);
      while (same < shorter && key[same] === bytes[start + same]) same += 1;
      const order = same < shorter ? (key[same] as number) - (bytes[start + same] as number) : key.length - length;
      if (order === 0) return middle;
      if (order > 0) {
        low = middle + 1;
        sameAsLow = same;
      } else {
        high = middle;
        sameAsHigh = same;
      }
    }
    return ~low;
  }

  /** Where the record's value begins in the block. */
  valueStart(place: number): number {
    const start = this.#startOf(place);
    return start + HEAD_BYTES + (this.#headAt(start) & KEY_LENGTH_BITS);
  }

  valueEnd(place: number): number {
    return place + 1 < this.length ? this.#startOf(place + 1) : this.#startsAt;
  }

  /** Moves the span to this record. */
  show(place: number, span: RecordSpan): RecordSpan {
    const start = this.#startOf(place);
    const head = this.#headAt(start);
    const valueStart = start + HEAD_BYTES + (head & KEY_LENGTH_BITS);
    span.moveTo(this.bytes, start + HEAD_BYTES, valueStart, this.valueEnd(place), (head & REMOVED_BIT) !== 0);
    span.isReference = (head & REFERENCE_BIT) !== 0;
    return span;
  }

  find(key: Uint8Array): Found {
    const place = this.placeOf(key);
    if (place < 0) return undefined;
    const record = this.show(place, new RecordSpan());
    return ValueReference.of(record) ?? record.value ?? REMOVED;
  }

  *inOrder({ start, end }: KeyRange, reverse: boolean): Iterable<RecordSpan> {
    const span = new RecordSpan();
    const from = this.countBefore(start);
    const to = end === undefined ? this.length : this.countBefore(end);
    for (let taken = 0; taken < to - from; taken += 1) yield this.show(reverse ? to - 1 - taken : from + taken, span);
  }

  #startOf(place: number): number {
    return u32At(this.bytes, this.#startsAt + 4 * place);
  }

  #headAt(start: number): number {
    return ((this.bytes[start] as number) << 8) | (this.bytes[start + 1] as number);
  }
}

/** Builds a block from records in write order. The last record of each key wins. */
export function blockOf(records: readonly StateRecord[]): Block {
  // The sort is stable, so records with equal keys keep their order.
  const sorted = [...records].sort((a, b) => compareKey(a.key, b.key));
  const latest = sorted.filter(({ key }, place) => {
    const next = sorted[place + 1];
    return next === undefined || compareKey(key, next.key) !== 0;
  });
  return blockInOrder(spansOf(latest));
}

/** Builds a block from records that are sorted by key, without duplicates. */
export function blockInOrder(records: Iterable<RecordSpan>): Block {
  const writer = new Writer();
  const block = new BlockWriter(writer);
  for (const record of records) block.add(record);
  block.finish();
  return new Block(writer.finish());
}

export function u32At(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
  return (high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)) >>> 0;
}
