/**
 * What some changes of an overlay have replaced, in the order of those changes. It refers to the bytes instead of copying them.
 *
 * State: a version and a slice for each. The slice is the value, or the key if the replaced record is older than the overlay.
 */
import type { Version, Writer } from '@kvorum/common';
import type { KeyRecord, Lifetime } from './key-record.ts';
import { writeKeyFields } from './key-record.ts';

/** The version of a removed key. */
export const REMOVED = -1;
/** Stands for the record that the key had before the overlay. */
export const OLDER = -2;

export class ReplacedValues {
  readonly #versions: Version[] = [];
  readonly #buffers: Uint8Array[] = [];
  readonly #starts: number[] = [];
  readonly #ends: number[] = [];
  readonly #lifetimes = new Map<number, Lifetime>();

  add(version: Version, bytes: Uint8Array, start: number, end: number, lifetime?: Lifetime): void {
    if (lifetime !== undefined) this.#lifetimes.set(this.#versions.length, lifetime);
    this.#versions.push(version);
    this.#buffers.push(bytes);
    this.#starts.push(start);
    this.#ends.push(end);
  }

  versionAt(place: number): Version {
    return this.#versions[place] as Version;
  }

  sliceAt(place: number): Uint8Array {
    return (this.#buffers[place] as Uint8Array).subarray(this.#starts[place], this.#ends[place]);
  }

  /** Only for a version that is neither `REMOVED` nor `OLDER`, as is `writeRecord`. */
  recordAt(place: number): KeyRecord {
    return { version: this.versionAt(place), value: this.sliceAt(place), ...this.#lifetimes.get(place) };
  }

  /** Writes the body of a key's record. */
  writeRecord(writer: Writer, place: number): void {
    writeKeyFields(writer, this.versionAt(place), this.#lifetimes.size === 0 ? undefined : this.#lifetimes.get(place));
    writer.part(this.#buffers[place] as Uint8Array, this.#starts[place] as number, this.#ends[place] as number);
  }

  /** Writes an `OLDER` key with its length, after one more byte. */
  writeKey(writer: Writer, place: number, firstByte: number): void {
    const start = this.#starts[place] as number;
    const end = this.#ends[place] as number;
    writer
      .uint(1 + end - start)
      .u8(firstByte)
      .part(this.#buffers[place] as Uint8Array, start, end);
  }
}
