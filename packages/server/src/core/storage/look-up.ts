/**
 * Reads many records for a flush. Keys and results each lie in one buffer, because they cross between threads.
 * Stateless.
 */
import { copyBytes, Reader, Writer } from '@kvorum/common';
import { checkSeal } from './sealed-record.ts';
import { sortedPlaces } from './sorted-keys.ts';

/** Reads keys in ascending order. */
export interface Seeker {
  /** The record of the key between these offsets. It has passed a checksum, and is valid until the next call. */
  seek(bytes: Uint8Array, start: number, end: number): Uint8Array | undefined;
}

/**
 * Returns the records of the first keys, and of at least one, for {@link FoundRecords}. Each key comes with its length.
 * The reads go in key order, so that neighbours share their blocks. If the records exceed `bytesMax` or take too long,
 * it starts over with fewer keys. `found` is scratch memory.
 */
export function lookUpIn(
  startSeeking: () => Seeker,
  keys: Uint8Array,
  bytesMax: number,
  isLate = (): boolean => false,
  found = new Writer(new Uint8Array(0)),
): Uint8Array {
  const bounds = boundsOf(keys);
  for (let count = bounds.length / 2; ;) {
    const seeker = startSeeking();
    const offsets = new Uint32Array(1 + 2 * count).fill(count, 0, 1);
    const head = new Uint8Array(offsets.buffer);
    found.truncate(0).raw(head);
    let done = 0;
    for (const place of sortedPlaces({ bytes: keys, bounds, stride: 2 }, 0, count)) {
      if (done > 0 && (found.length - head.length > bytesMax || isLate())) break;
      const record = seeker.seek(keys, bounds[2 * place] as number, bounds[2 * place + 1] as number);
      offsets[1 + 2 * place] = found.length;
      offsets[2 + 2 * place] = (record === undefined ? found : found.raw(record)).length;
      done += 1;
    }
    if (done === count) {
      found.memory.set(head);
      return copyBytes(found.written);
    }
    count = Math.ceil(done / 2);
  }
}

function boundsOf(keys: Uint8Array): Int32Array {
  const bounds: number[] = [];
  for (const reader = new Reader(keys); reader.remaining > 0;) {
    const length = reader.skipBytes(keys.length);
    bounds.push(reader.offset - length, reader.offset);
  }
  return new Int32Array(bounds);
}

/** Like `lookUpIn`, for a storage that has no checksums of its own. Throws CorruptRecord. */
export function lookUpSealed(
  get: (key: Uint8Array) => Uint8Array | undefined,
  keys: Uint8Array,
  bytesMax: number,
): Uint8Array {
  const seek: Seeker['seek'] = (bytes, start, end) => {
    const record = get(bytes.subarray(start, end));
    if (record !== undefined) checkSeal(record, 'a stored record');
    return record;
  };
  return lookUpIn(() => ({ seek }), keys, bytesMax);
}

/**
 * The result of `lookUpIn`, which begins with the number of records and the offsets of each. An absent record is empty.
 */
export class FoundRecords {
  readonly bytes: Uint8Array;
  readonly count: number;
  readonly #offsets: Uint32Array;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.count = new Uint32Array(bytes.buffer, 0, 1)[0] as number;
    this.#offsets = new Uint32Array(bytes.buffer, 4, 2 * this.count);
  }

  startOf(place: number): number {
    return this.#offsets[2 * place] as number;
  }

  endOf(place: number): number {
    return this.#offsets[2 * place + 1] as number;
  }

  at(place: number): Uint8Array | undefined {
    const [start, end] = [this.startOf(place), this.endOf(place)];
    return start === end ? undefined : this.bytes.subarray(start, end);
  }
}
