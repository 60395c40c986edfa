/**
 * Bounds the index pages that the tables of a tree keep in memory. A table holds its pages in an array, so a lookup costs no hashing.
 *
 * State: the slots that were filled, oldest first. Invariant: apart from the newest page, they total at most `bytesMax`.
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
  readonly #slots = new Set<Slot>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Stores the page in `pages`, and evicts the oldest ones to make room. */
  add(pages: Pages, number: number, page: Block): void {
    this.#bytes += page.bytes.length;
    for (const oldest of this.#slots) {
      if (this.#bytes <= this.#bytesMax) break;
      this.#slots.delete(oldest);
      this.#bytes -= oldest.bytes;
      oldest.pages[oldest.number] = undefined;
    }
    this.#slots.add({ pages, number, bytes: page.bytes.length });
    pages[number] = page;
  }
}
