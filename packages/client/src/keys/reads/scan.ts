/**
 * Scans a range across all groups. Keys are placed by their hash, so every group holds part of every range. The groups'
 * pages are merged in key order as they arrive, and memory holds one run of pages per group, however long the range
 * is. After a split, a group's heirs continue with the rest of its range.
 */
import type { KeyRange, Page, PageEntry, ScanDetail, ScanQuery } from '@kvorum/common';
import { bytesToMapKey, PAGE_KEYS_MAX } from '@kvorum/common';
import type { Followed, GroupAddress } from '@kvorum/common/internal';
import { pagesIn, runFor } from '@kvorum/common/internal';
import type { ServedBy } from '../../calls/key-value.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import { heirsAfter } from '../../core/routing/addresses.ts';

export interface PartOfRange {
  readonly range: KeyRange;
  readonly reverse: boolean;
  /** The maximum number of keys to return. */
  readonly limit: number;
  /** How many keys the consumer is likely to take, if it may take more. It sizes each group's first page. */
  readonly likelyKeys?: number | undefined;
  /** Selects the keys that are neither returned nor counted. */
  readonly omits?: ((key: Uint8Array) => boolean) | undefined;
}

/** What the merge needs of a page's entry. */
type Keyed = Pick<PageEntry, 'key'>;

/** A page of one group, with the node that served it. */
export interface GroupPage<Entry extends Keyed = PageEntry> extends Omit<Page, 'entries'>, Followed<unknown> {
  readonly entries: readonly Entry[];
  readonly served: ServedBy;
}

export type AskForPage<Entry extends Keyed = PageEntry> = (
  address: GroupAddress,
  query: ScanQuery,
) => Promise<GroupPage<Entry>>;

/** The size of each group's first page. It is small, because most ranges are short and every group is asked. */
const FIRST_PAGE_KEYS = 100;

export type Scanned<Entry extends Keyed = PageEntry> = Entry & { readonly served: ServedBy };

/** A cursor over one group's keys in the range, which fetches them page by page. */
class Part<Entry extends Keyed> {
  readonly #address: GroupAddress;
  readonly #ask: AskForPage<Entry>;
  readonly #wanted: PartOfRange;
  readonly #detail: ScanDetail;
  #left: KeyRange | undefined;
  #keysMax: number;
  /** The keys of the pages so far. */
  #keys = 0;
  /** The pages of the last run that follow `#page`. */
  #ahead: GroupPage<Entry>[] = [];
  #page: GroupPage<Entry> | undefined;
  #place = 0;
  /** The page's keys as strings, which compare in byte order. */
  #names: readonly string[] = [];

  constructor(address: GroupAddress, ask: AskForPage<Entry>, wanted: PartOfRange, detail: ScanDetail) {
    this.#address = address;
    this.#ask = ask;
    this.#wanted = wanted;
    this.#detail = detail;
    this.#left = wanted.range;
    const isCount = detail === 'count' || detail === 'ttl-count';
    this.#keysMax = Math.min(wanted.likelyKeys ?? wanted.limit, isCount ? PAGE_KEYS_MAX : FIRST_PAGE_KEYS);
  }

  /** Whether the next page must be fetched before `first` is meaningful. */
  get isEmpty(): boolean {
    return this.#left !== undefined && this.#place >= (this.#page?.entries.length ?? 0);
  }

  /** The next key, as a string. */
  get first(): string | undefined {
    return this.#names[this.#place];
  }

  /** Moves to the next page. Returns undefined after the last one. */
  async nextPage(): Promise<GroupPage<Entry> | undefined> {
    if (this.#left === undefined) return undefined;
    const { start, end } = this.#left;
    const { reverse } = this.#wanted;
    if (this.#ahead.length === 0) this.#ahead = pagesIn(await this.#ask(this.#address, this.#queryFor(this.#left)));
    const page = this.#withoutOmitted(this.#ahead.shift() as GroupPage<Entry>);
    this.#keys += page.count;
    this.#left = page.next && (reverse ? { start, end: page.next } : { start: page.next, end });
    this.#keysMax = PAGE_KEYS_MAX;
    this.#page = page;
    this.#names = page.entries.map(({ key }) => bytesToMapKey(key));
    this.#place = 0;
    return page;
  }

  #withoutOmitted(page: GroupPage<Entry>): GroupPage<Entry> {
    const { omits } = this.#wanted;
    if (omits === undefined) return page;
    const entries = page.entries.filter(({ key }) => !omits(key));
    return { ...page, entries, count: entries.length };
  }

  #queryFor({ start: key, end }: KeyRange): ScanQuery {
    const { reverse, limit, likelyKeys = limit } = this.#wanted;
    const run = runFor(this.#page === undefined ? likelyKeys : Math.max(0, limit - this.#keys));
    return { type: 'scan', key, end, reverse, detail: this.#detail, keysMax: this.#keysMax, run };
  }

  /** Returns the parts that continue this one after `nextPage` has failed at a split. Throws any other error. */
  heirsAfter(error: unknown): Part<Entry>[] {
    const rest = { ...this.#wanted, range: this.#left as KeyRange };
    return heirsAfter(error, this.#address).map((heir) => new Part(heir, this.#ask, rest, this.#detail));
  }

  take(): Scanned<Entry> | undefined {
    const entry = this.#page?.entries[this.#place];
    this.#place += 1;
    return entry && this.#page && { served: this.#page.served, ...entry };
  }
}

/** Yields each key of the range once, in order. */
export async function* scanGroups<Entry extends Keyed>(
  groups: readonly GroupAddress[],
  ask: AskForPage<Entry>,
  wanted: PartOfRange,
  detail: ScanDetail,
): AsyncGenerator<Scanned<Entry>, void, undefined> {
  const parts = groups.map((group) => new Part(group, ask, wanted, detail));
  const fill = (part: Part<Entry>) =>
    part.nextPage().catch((error: unknown) => {
      const heirs = part.heirsAfter(error);
      parts.splice(parts.indexOf(part), 1, ...heirs);
    });
  const isBefore = (a: string, b: string): boolean => a < b !== wanted.reverse;
  for (let left = wanted.limit; left > 0; left -= 1) {
    // A page may be empty although others follow it.
    while (parts.some((part) => part.isEmpty)) await Promise.all(parts.filter((part) => part.isEmpty).map(fill));
    let next: Part<Entry> | undefined;
    for (const part of parts)
      if (part.first !== undefined && (next?.first === undefined || isBefore(part.first, next.first))) next = part;
    const entry = next?.take();
    if (entry === undefined) return;
    await timeSlice();
    yield entry;
  }
}

/** Counts the keys in the range. The groups count concurrently. */
export async function countGroups(
  groups: readonly GroupAddress[],
  ask: AskForPage,
  wanted: PartOfRange,
): Promise<number> {
  const detail = wanted.omits === undefined ? 'count' : 'keys';
  const counts = groups.map(async (group) => {
    let count = 0;
    for await (const page of pagesOf(new Part(group, ask, wanted, detail))) count += page.count;
    return count;
  });
  return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
}

/** Yields the pages that count one group's keys in the range, and summarize their TTLs. */
export function countWithTtls(group: GroupAddress, ask: AskForPage, range: KeyRange): AsyncIterable<Page> {
  return pagesOf(new Part(group, ask, { range, reverse: false, limit: Infinity }, 'ttl-count'));
}

/** Yields the pages of a part, and after a split those of each heir in turn. */
async function* pagesOf(part: Part<PageEntry>): AsyncIterable<Page> {
  try {
    for (let page = await part.nextPage(); page !== undefined; page = await part.nextPage()) yield page;
  } catch (error) {
    for (const heir of part.heirsAfter(error)) yield* pagesOf(heir);
  }
}
