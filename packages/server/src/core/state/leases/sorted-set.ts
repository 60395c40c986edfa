/**
 * A set of numbers or strings in ascending order. It keeps them in short blocks, so that a change moves few of them.
 *
 * Invariants: no block is empty or longer than `BLOCK_LENGTH_MAX`; the items ascend within and across the blocks.
 */
import { countBefore } from '../../storage/key-order.ts';

const BLOCK_LENGTH_MAX = 512;

export class SortedSet<Item extends number | string> {
  readonly #blocks: Item[][] = [];

  constructor(items: Iterable<Item> = []) {
    for (const item of items) this.add(item);
  }

  /** The item must not be in the set. A new highest item needs no search. */
  add(item: Item): void {
    const highest = this.#blocks.at(-1)?.at(-1);
    if (highest === undefined) return void this.#blocks.push([item]);
    const at = item > highest ? this.#blocks.length - 1 : this.#blockOf(item);
    const block = this.#blocks[at] as Item[];
    if (item > highest) block.push(item);
    else block.splice(placeIn(block, item), 0, item);
    if (block.length > BLOCK_LENGTH_MAX) this.#blocks.splice(at + 1, 0, block.splice(BLOCK_LENGTH_MAX / 2));
  }

  /** The item must be in the set. */
  delete(item: Item): void {
    const at = this.#blockOf(item);
    const block = this.#blocks[at] as Item[];
    block.splice(placeIn(block, item), 1);
    if (block.length === 0) this.#blocks.splice(at, 1);
  }

  clear(): void {
    this.#blocks.length = 0;
  }

  /** Yields the items from `start` on. The set must not change meanwhile. */
  *from(start: Item): Iterable<Item> {
    for (const block of this.#blocks.slice(this.#blockOf(start))) yield* block.slice(placeIn(block, start));
  }

  /** The number of blocks whose items are all below this one. */
  #blockOf(item: Item): number {
    return countBefore(this.#blocks.length, (at) => (this.#blocks[at]?.at(-1) as Item) < item);
  }
}

function placeIn<Item extends number | string>(block: readonly Item[], item: Item): number {
  return countBefore(block.length, (place) => (block[place] as Item) < item);
}
