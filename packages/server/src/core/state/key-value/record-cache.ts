/**
 * A cache of the stored records that clients have read recently, shared by all groups of a node. A lookup costs two CPU
 * cache misses, against a dozen in the storage's sorted tables. It is a lossy index over an append-only buffer of
 * records (Lim, Han, Andersen and Kaminsky, "MICA", NSDI 2014, section 4.2).
 *
 * State: the records and the index. When the buffer is full, the cache starts empty again, with a larger one up to its
 * limit. Invariants: a returned value is never overwritten; a lookup reads one bucket, whatever keys were chosen.
 */
import type { Versioned } from '@kvorum/common';
import { fnv1a, Reader, Writer } from '@kvorum/common';

const BYTES_MIN = 4096;
const GROWTH = 8;
/** The largest cached record, key and value together. Finding a larger one costs little compared with sending it. */
const RECORD_BYTES_MAX = 1024;
/** The largest header of a record: its owner, its version and two lengths. */
const HEAD_BYTES_MAX = 20;
/**
 * The length of a bucket: four slots, each with a key's mark (its hash, or 0 if the slot is free) and the offset of its
 * record.
 */
const BUCKET_LENGTH = 2 * 4;
const BYTES_PER_BUCKET = 256;

export class RecordCache {
  readonly #bytesMax: number;
  #records = new Writer(new Uint8Array(0));
  #slots = new Int32Array(BUCKET_LENGTH);
  #lastOwner = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns a new owner id, under which nothing is cached. */
  newOwner(): number {
    this.#lastOwner += 1;
    return this.#lastOwner;
  }

  /** Looks up a key. The returned value is a view into the cache, and must not be kept. */
  get(owner: number, key: Uint8Array): Versioned | undefined {
    const mark = markOf(owner, key, 0, key.length);
    const slot = this.#slotOf(mark);
    if (this.#slots[slot] !== mark) return undefined;
    const reader = new Reader(this.#records.memory, this.#slots[slot + 1]);
    if (reader.uint() !== owner || reader.bytesOr(key, RECORD_BYTES_MAX) !== key) return undefined;
    return { version: reader.uint(), value: reader.bytes(RECORD_BYTES_MAX) };
  }

  add(owner: number, key: Uint8Array, { version, value }: Versioned): void {
    const bytes = HEAD_BYTES_MAX + key.length + value.length;
    if (bytes > Math.min(RECORD_BYTES_MAX, this.#bytesMax)) return;
    if (this.#records.length + bytes > this.#records.memory.length) this.#beginAnew();
    const mark = markOf(owner, key, 0, key.length);
    const slot = this.#slotOf(mark);
    this.#slots[slot] = mark;
    this.#slots[slot + 1] = this.#records.length;
    this.#records.uint(owner).bytes(key).uint(version).bytes(value);
  }

  /** Invalidates the key between these offsets. */
  forget(owner: number, bytes: Uint8Array, start: number, end: number): void {
    const mark = markOf(owner, bytes, start, end);
    const slot = this.#slotOf(mark);
    if (this.#slots[slot] === mark) this.#slots[slot] = 0;
  }

  /** The slot with this mark, or else a free slot of its bucket, or else the bucket's first. */
  #slotOf(mark: number): number {
    const slots = this.#slots;
    const first = (mark % (slots.length / BUCKET_LENGTH)) * BUCKET_LENGTH;
    let free = first;
    for (let slot = first; slot < first + BUCKET_LENGTH; slot += 2) {
      if (slots[slot] === mark) return slot;
      if (slots[slot] === 0) free = slot;
    }
    return free;
  }

  #beginAnew(): void {
    const bytes = Math.min(Math.max(BYTES_MIN, GROWTH * this.#records.memory.length), this.#bytesMax);
    this.#records = new Writer(new Uint8Array(bytes));
    this.#slots = new Int32Array(Math.ceil(bytes / BYTES_PER_BUCKET) * BUCKET_LENGTH);
  }
}

/** The key's hash, as a small integer above 0. */
function markOf(owner: number, bytes: Uint8Array, start: number, end: number): number {
  return fnv1a(bytes, start, end, owner) >>> 2 || 1;
}
