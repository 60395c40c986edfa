/**
 * Bounds the index pages that the tables of a tree keep in memory. A table holds its pages in an array, so a lookup
 * costs no hashing.
 *
 * State: the slots that were filled, oldest first. Invariant: apart from the newest page, they total at most
 * `bytesMax`.
 */
import type { Block } from './block.ts';

export type Pages = (Block | undefined)[];

interface Slot {
  readonly pages: Pages;
  readonly number: number;
  readonly bytes: number;
}

export class PageCache {
  readonly #bytesMax: number;
  #slots: Slot[] = [];
  /** The slots before this position have been evicted. */
  #oldest = 0;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Stores the page in `pages`, and evicts the oldest pages to stay within the limit. */
  add(pages: Pages, number: number, page: Block): void {
    this.#bytes += page.bytes.length;
    while (this.#bytes > this.#bytesMax && this.#oldest < this.#slots.length) this.#evictOldest();
    this.#slots.push({ pages, number, bytes: page.bytes.length });
    pages[number] = page;
  }

  clear(): void {
    while (this.#oldest < this.#slots.length) this.#evictOldest();
  }

  #evictOldest(): void {
    const { pages, number, bytes } = this.#slots[this.#oldest] as Slot;
    pages[number] = undefined;
    this.#bytes -= bytes;
    this.#oldest += 1;
    if (this.#oldest < this.#slots.length / 2) return;
    this.#slots = this.#slots.slice(this.#oldest);
    this.#oldest = 0;
  }
}
