/**
 * Merges ordered sources, such as the partitions of a scan, into one order as their pages arrive.
 *
 * State: one page of each source, however long the sources are.
 */
import type { Partition } from './partition.ts';
import type { ReadPage } from './walk.ts';
import { inHeirs } from './walk.ts';

/** Reads the next page of a source. A partition that was split continues with one page for each heir. */
export type Source<Item> = () => Promise<SourcePage<Item>[]>;

export interface SourcePage<Item> {
  readonly items: readonly Item[];
  /** Undefined after the last page. */
  readonly rest: Source<Item> | undefined;
}

/** The items of a partition, from a position or else from its start. */
export function partitionSource<Position, Item>(
  partition: Partition,
  read: ReadPage<Position, Pick<SourcePage<Item>, 'items'>>,
  from?: Position,
): Source<Item> {
  return () =>
    inHeirs(partition, async (heir) => {
      const { items, next } = await read(heir, from);
      return { items, rest: next === undefined ? undefined : partitionSource(heir, read, next) };
    });
}

type Rank = string | number;

interface Cursor<Item> extends SourcePage<Item> {
  /** The rank of the item at `place`, once a comparison has needed it. */
  rank: Rank | undefined;
  place: number;
}

export class Merge<Item> {
  readonly #rankOf: (item: Item) => Rank;
  readonly #isDescending: boolean;
  #cursors: Cursor<Item>[];

  /** Among items of equal rank, those of an earlier source come first. */
  constructor(sources: readonly Source<Item>[], rankOf: (item: Item) => Rank, isDescending = false) {
    this.#rankOf = rankOf;
    this.#isDescending = isDescending;
    this.#cursors = sources.map((rest) => ({ items: [], rest, rank: undefined, place: 0 }));
  }

  /** The next item of each source that has any left. It is valid after a `fill`. */
  get heads(): Item[] {
    return this.#cursors.map(headOf);
  }

  /** Reads until every source has an item or has ended. Returns false if all have ended. */
  async fill(): Promise<boolean> {
    // A page may be empty although others follow it.
    while (this.#cursors.some(isSpent))
      this.#cursors = (await Promise.all(this.#cursors.map((cursor) => this.#refill(cursor)))).flat();
    return this.#cursors.length > 0;
  }

  /** Removes the first item. Each `fill` that returns true allows one `take`, `takeUpTo` or `takeTied`. */
  take(): Item {
    return advance(this.#first());
  }

  /** Removes the first `count` items, or fewer if a source needs another page before that. */
  takeUpTo(count: number): Item[] {
    const items: Item[] = [];
    while (items.length < count) {
      const cursor = this.#first();
      items.push(advance(cursor));
      if (isSpent(cursor)) break;
    }
    return items;
  }

  /** Removes the first item, and the next item of each other source if it has the same rank. */
  takeTied(): Item[] {
    const first = this.#first();
    return this.#cursors.filter((cursor) => !this.#isBefore(first, cursor)).map(advance);
  }

  async #refill(cursor: Cursor<Item>): Promise<Cursor<Item>[]> {
    if (!isSpent(cursor)) return [cursor];
    const pages = (await cursor.rest?.()) ?? [];
    return pages.map(({ items, rest }) => ({ items, rest, rank: undefined, place: 0 }));
  }

  #first(): Cursor<Item> {
    let first = this.#cursors[0] as Cursor<Item>;
    for (const cursor of this.#cursors) if (this.#isBefore(cursor, first)) first = cursor;
    return first;
  }

  #isBefore(one: Cursor<Item>, other: Cursor<Item>): boolean {
    if (one === other) return false;
    one.rank ??= this.#rankOf(headOf(one));
    other.rank ??= this.#rankOf(headOf(other));
    return this.#isDescending ? one.rank > other.rank : one.rank < other.rank;
  }
}

function headOf<Item>({ items, place }: Cursor<Item>): Item {
  return items[place] as Item;
}

function advance<Item>(cursor: Cursor<Item>): Item {
  const head = headOf(cursor);
  cursor.place += 1;
  cursor.rank = undefined;
  return head;
}

function isSpent({ items, place }: Cursor<unknown>): boolean {
  return place === items.length;
}
