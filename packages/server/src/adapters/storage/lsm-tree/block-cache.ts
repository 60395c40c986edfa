/**
 * Caches table blocks and the values of value files, within a byte limit.
 *
 * Admission: an entry is cached only when it is missed for the second time. If the data far exceeds the cache, most
 * blocks would be evicted before their next use, and allocating memory for each costs more than reading it. So a first
 * miss is read into a scratch buffer. An entry that is too large for that buffer is cached at once.
 *
 * Eviction: two generations approximate LRU. New entries go to the current generation, and a hit in the past one copies
 * the entry there. When the current generation reaches half of the limit, it becomes the past one, and the former past
 * one is dropped. The entries of a file are also dropped when the file is closed, because nothing can read them again.
 *
 * State: the two generations, and a hash table of recent misses.
 */
import { Arena } from '@kvorum/common';
import { Block } from './block.ts';
import type { Found } from './sorted-table.ts';
import type { ValueReference } from './value-reference.ts';

/** An upper bound on the number of blocks in a table. */
const PLACES_MAX = 2 ** 26;
/**
 * The size of the buffers that cached blocks share. Allocating one per block would cost more than reading the block.
 */
const PIECE_BYTES = 256 * 1024;
/** The bytes of cache per slot in the table of misses. That is about one slot per block of a generation. */
const BYTES_PER_MISS = 8 * 1024;
/** Spreads the blocks of successive tables over the slots. */
const TABLE_STRIDE = 7919;

/** The entries by source, and then by the block's place or the value's offset. */
type Generation = Map<number, Map<number, Uint8Array>>;

/** A _source_ is a table's number, or a negative number for a value file. */
const sourceOfValues = (file: number): number => -1 - file;

export class BlockCache {
  readonly #bytesMax: number;
  #currentGeneration: Generation = new Map();
  #pastGeneration: Generation = new Map();
  /** The bytes added to the current generation. Dropped entries still count, because others may share their buffers. */
  #currentBytes = 0;
  #piece = new Uint8Array(0);
  #pieceEnd = 0;
  /** The names of recent misses. On a hash collision, the later one overwrites the earlier. */
  readonly #missed: Float64Array;
  readonly #scratch = new Uint8Array(PIECE_BYTES / 4);
  readonly #values = new Arena();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#missed = new Float64Array(Math.ceil(bytesMax / BYTES_PER_MISS) + 1);
  }

  /**
   * Looks up the key in block `place` of the table, whose size is `bytes`. On a miss, `read` fills the buffer that it
   * is given.
   */
  find(table: number, place: number, bytes: number, key: Uint8Array, read: (into: Uint8Array) => Block): Found {
    const cached = this.get(table, place);
    if (cached !== undefined) return cached.find(key);
    if (bytes > this.#scratch.length)
      return new Block(this.#add(table, place, read(new Uint8Array(bytes)).bytes)).find(key);
    // The miss is recorded before the read. A `COLD` read is repeated, so a block that was slow to fetch is always
    // admitted.
    const isAdmitted = this.#admits(table, place);
    const block = read(this.#scratch.subarray(0, bytes));
    if (isAdmitted) return new Block(this.#addCopy(table, place, block.bytes)).find(key);
    const found = block.find(key);
    return found instanceof Uint8Array ? this.#values.copy(found) : found;
  }

  /** Returns the value. On a miss, `read` fills the buffer that it is given. */
  value({ file, offset, length }: ValueReference, read: (into: Uint8Array) => Uint8Array): Uint8Array {
    const source = sourceOfValues(file);
    const cached = this.#get(source, offset);
    if (cached !== undefined) return cached;
    if (length > this.#scratch.length) return this.#add(source, offset, read(new Uint8Array(length)));
    // The offsets of equally sized values are multiples of that size, and would collide in a few slots.
    const isAdmitted = this.#admits(file, Math.floor(offset / length));
    const value = read(this.#scratch.subarray(0, length));
    return isAdmitted ? this.#addCopy(source, offset, value) : this.#values.copy(value);
  }

  dropTable(table: number): void {
    this.#drop(table);
  }

  dropValueFile(file: number): void {
    this.#drop(sourceOfValues(file));
  }

  clear(): void {
    this.#currentGeneration.clear();
    this.#pastGeneration.clear();
    this.#currentBytes = 0;
  }

  #drop(source: number): void {
    this.#currentGeneration.delete(source);
    this.#pastGeneration.delete(source);
  }

  #admits(table: number, place: number): boolean {
    const name = table * PLACES_MAX + place;
    const slot = (table * TABLE_STRIDE + place) % this.#missed.length;
    const wasMissed = this.#missed[slot] === name;
    this.#missed[slot] = name;
    return wasMissed;
  }

  #memoryFor(bytes: number): Uint8Array {
    if (bytes > PIECE_BYTES / 4) return new Uint8Array(bytes);
    if (this.#pieceEnd + bytes > this.#piece.length) {
      this.#piece = new Uint8Array(PIECE_BYTES);
      this.#pieceEnd = 0;
    }
    this.#pieceEnd += bytes;
    return this.#piece.subarray(this.#pieceEnd - bytes, this.#pieceEnd);
  }

  get(table: number, place: number): Block | undefined {
    const bytes = this.#get(table, place);
    return bytes && new Block(bytes);
  }

  #get(source: number, place: number): Uint8Array | undefined {
    const bytes = this.#currentGeneration.get(source)?.get(place);
    if (bytes !== undefined) return bytes;
    const past = this.#pastGeneration.get(source)?.get(place);
    // Copies the entry, so that it does not keep a buffer of the past generation alive.
    return past && this.#addCopy(source, place, past);
  }

  #addCopy(source: number, place: number, bytes: Uint8Array): Uint8Array {
    const copy = this.#memoryFor(bytes.length);
    copy.set(bytes);
    return this.#add(source, place, copy);
  }

  #add(source: number, place: number, bytes: Uint8Array): Uint8Array {
    if (this.#currentBytes + bytes.length > this.#bytesMax / 2) {
      this.#pastGeneration = this.#currentGeneration;
      this.#currentGeneration = new Map();
      this.#currentBytes = 0;
    }
    const entries = this.#currentGeneration.get(source) ?? new Map<number, Uint8Array>();
    entries.set(place, bytes);
    this.#currentGeneration.set(source, entries);
    this.#currentBytes += bytes.length;
    return bytes;
  }
}
