/**
 * Stored records that clients read lately, of all groups of a node. To find one in the storage's sorted tables waits for memory a dozen times; here, twice.
 * An index that may lose entries, over records that stand one behind the other (Lim, Han, Andersen and Kaminsky, "MICA", NSDI 2014, section 4.2).
 *
 * State: the records and the index. When they are full it begins anew, with more room if it may. Invariants: what it has handed out is never overwritten;
 * a search looks at one bucket, whatever keys were chosen.
 */
import type { Versioned } from '@kvorum/common';
import { fnv1a, Reader, Writer } from '@kvorum/common';

const BYTES_MIN = 4096;
const GROWTH = 8;
/** Of a key and its value. To find larger ones costs little beside sending them. */
const RECORD_BYTES_MAX = 1024;
/** Owner, version and two lengths. */
const HEAD_BYTES_MAX = 20;
/** A slot is two numbers: the mark of a key, 0 for none, and where its record begins. */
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

  /** A name under which nothing is known. */
  newOwner(): number {
    return (this.#lastOwner += 1);
  }

  /** The value is a view, not to be kept. */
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

  /** The key that stands between these places has another record now, or none. */
  forget(owner: number, bytes: Uint8Array, start: number, end: number): void {
    const mark = markOf(owner, bytes, start, end);
    const slot = this.#slotOf(mark);
    if (this.#slots[slot] === mark) this.#slots[slot] = 0;
  }

  /** The one that has the mark, else a free one, else the first of its bucket. */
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

/** A small integer above 0. */
function markOf(owner: number, bytes: Uint8Array, start: number, end: number): number {
  return fnv1a(bytes, start, end, owner) >>> 2 || 1;
}
