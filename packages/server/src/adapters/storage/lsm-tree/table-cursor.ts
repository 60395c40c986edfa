/**
 * Looks up keys of one table in ascending order. Neighbours mostly share a block, so it searches the index and reads a
 * block only once for them.
 *
 * State: the block that may hold the last key, with its filter, and the first key of the next block.
 */
import { compareKey, RecordSpan } from '../../../core/index.ts';
import type { Block } from './block.ts';
import { mayHave } from './bloom-filter.ts';
import type { Found } from './sorted-table.ts';
import { FILTER_AT, filterEndOf } from './table-format.ts';
import type { TableIndex } from './table-index.ts';
import { PAGE_ENTRIES } from './table-index.ts';

type ReadBlock = (page: Block, place: number, memoryFor: (length: number) => Uint8Array) => Block;

export class TableCursor {
  readonly #index: TableIndex;
  readonly #read: ReadBlock;
  #place = -1;
  /** The index page of the block; undefined before the first block. */
  #page: Block | undefined;
  #filterStart = 0;
  #filterEnd = 0;
  #block: Block | undefined;
  #memory = new Uint8Array(0);
  /** The index entry of the next block; undefined in the last block. */
  #next: RecordSpan | undefined;

  constructor(index: TableIndex, read: ReadBlock) {
    this.#index = index;
    this.#read = read;
    this.#next = index.length === 0 ? undefined : index.pageOf(0).show(0, new RecordSpan());
  }

  /** Looks up a key. The result is valid until the next call. `hash` is the `fnv1a` of the key. */
  find(key: Uint8Array, hash: number): Found {
    if (this.#isPast(key)) {
      this.#moveTo(this.#place + 1);
      if (this.#isPast(key)) this.#moveTo(this.#index.floorOf(key));
    }
    const page = this.#page;
    if (page === undefined || !mayHave(hash, page.bytes, this.#filterStart, this.#filterEnd)) return undefined;
    return (this.#block ??= this.#read(page, this.#place, this.#memoryFor)).find(key);
  }

  #isPast(key: Uint8Array): boolean {
    const next = this.#next;
    return next !== undefined && compareKey(key, next.bytes, next.start, next.valueStart) >= 0;
  }

  #moveTo(place: number): void {
    const index = this.#index;
    const page = index.pageOf(place);
    this.#place = place;
    this.#page = page;
    this.#filterStart = page.valueStart(place % PAGE_ENTRIES) + FILTER_AT;
    this.#filterEnd = filterEndOf(page, place % PAGE_ENTRIES);
    this.#block = undefined;
    if (place + 1 === index.length) this.#next = undefined;
    else index.pageOf(place + 1).show((place + 1) % PAGE_ENTRIES, this.#next as RecordSpan);
  }

  readonly #memoryFor = (length: number): Uint8Array => {
    if (length > this.#memory.length) this.#memory = new Uint8Array(2 * length);
    return this.#memory.subarray(0, length);
  };
}
