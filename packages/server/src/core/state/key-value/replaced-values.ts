/**
 * What some changes of an overlay have replaced, in the order of those changes. It refers to the overlay's bytes
 * instead of copying them.
 *
 * State: a version and a slice for each. The slice is the value in a piece, or the key if the replaced record is older
 * than the overlay. Such a slice has no piece, and the flush notes the size of the stored value in its place.
 */
import type { Version, Writer } from '@kvorum/common';
import type { KeyRecord, Lifetime } from './key-record.ts';
import { writeKeyFields } from './key-record.ts';

/** The version of a removed key. */
export const REMOVED = -1;
/** Stands for the record that the key had before the overlay. */
export const OLDER = -2;
/** The size of the value of a key that does not exist, and of one that was not looked up. */
export const ABSENT = -1;
export const UNKNOWN = -2;

const PIECE = 0;
const START = 1;
const END = 2;
const FIELDS = 3;

export class ReplacedValues {
  readonly #keys: Pick<Writer, 'memory'>;
  readonly #pieces: readonly Uint8Array[];
  #versions = new Float64Array(4);
  #slices = new Int32Array(4 * FIELDS);
  #count = 0;
  readonly #lifetimes = new Map<number, Lifetime>();

  /** `keys` and `pieces` are those of the overlay, which only appends to them. */
  constructor(keys: Pick<Writer, 'memory'>, pieces: readonly Uint8Array[]) {
    this.#keys = keys;
    this.#pieces = pieces;
  }

  add(version: Version, piece: number, start: number, end: number, lifetime?: Lifetime): void {
    const place = this.#count++;
    if (place === this.#versions.length) this.#grow();
    if (lifetime !== undefined) this.#lifetimes.set(place, lifetime);
    this.#versions[place] = version;
    this.#slices[place * FIELDS + PIECE] = piece;
    this.#slices[place * FIELDS + START] = start;
    this.#slices[place * FIELDS + END] = end;
  }

  versionAt(place: number): Version {
    return this.#versions[place] as Version;
  }

  sliceAt(place: number): Uint8Array {
    return this.#memoryOf(place).subarray(this.#of(place, START), this.#of(place, END));
  }

  /** The record at this place. Like `writeRecord`, it needs a version that is neither `REMOVED` nor `OLDER`. */
  recordAt(place: number): KeyRecord {
    return { version: this.versionAt(place), value: this.sliceAt(place), ...this.#lifetimes.get(place) };
  }

  noteStoredBytes(place: number, bytes: number): void {
    this.#slices[place * FIELDS + PIECE] = bytes;
  }

  /**
   * Returns a function that gives the noted size of the key at an offset of the overlay's keys. The offsets must
   * ascend.
   */
  storedSizes(): (keyStart: number) => number | undefined {
    let place = 0;
    return (keyStart) => {
      while (place < this.#count && (this.versionAt(place) !== OLDER || this.#of(place, START) < keyStart)) place += 1;
      const bytes = place < this.#count && this.#of(place, START) === keyStart ? this.#of(place, PIECE) : UNKNOWN;
      return bytes === UNKNOWN ? undefined : bytes;
    };
  }

  /** Writes the body of a key's record. */
  writeRecord(writer: Writer, place: number): void {
    writeKeyFields(writer, this.versionAt(place), this.#lifetimes.size === 0 ? undefined : this.#lifetimes.get(place));
    writer.part(this.#memoryOf(place), this.#of(place, START), this.#of(place, END));
  }

  /** Writes an `OLDER` key with its length, after one more byte. */
  writeKey(writer: Writer, place: number, firstByte: number): void {
    const start = this.#of(place, START);
    const end = this.#of(place, END);
    writer
      .uint(1 + end - start)
      .u8(firstByte)
      .part(this.#keys.memory, start, end);
  }

  #of(place: number, field: number): number {
    return this.#slices[place * FIELDS + field] as number;
  }

  #memoryOf(place: number): Uint8Array {
    return this.versionAt(place) === OLDER ? this.#keys.memory : (this.#pieces[this.#of(place, PIECE)] as Uint8Array);
  }

  #grow(): void {
    const [versions, slices] = [this.#versions, this.#slices];
    this.#versions = new Float64Array(2 * versions.length);
    this.#versions.set(versions);
    this.#slices = new Int32Array(2 * slices.length);
    this.#slices.set(slices);
  }
}
