/**
 * Scans a range across all groups. Keys are placed by their hash, so every group holds part of every range. The groups'
 * pages are merged in key order as they arrive, and memory holds one page per group, however long the range is.
 */
import type { GroupId, KeyRange, Page, PageEntry, ScanDetail, ScanQuery } from '@kvorum/common';
import { bytesToMapKey, PAGE_KEYS_MAX } from '@kvorum/common';
import type { ServedBy } from '../../calls/key-value.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';

export interface PartOfRange {
  readonly range: KeyRange;
  readonly reverse: boolean;
  /** The maximum number of keys to return. */
  readonly limit: number;
  /** How many keys the consumer is likely to take, if it may take more. It sizes each group's first page. */
  readonly likelyKeys?: number | undefined;
}

/** What the merge needs of a page's entry. */
type Keyed = Pick<PageEntry, 'key'>;

/** A page of one group, with the node that served it. */
export interface GroupPage<Entry extends Keyed = PageEntry> extends Omit<Page, 'entries'> {
  readonly entries: readonly Entry[];
  readonly served: ServedBy;
}

export type AskForPage<Entry extends Keyed = PageEntry> = (
  group: GroupId,
  query: ScanQuery,
) => Promise<GroupPage<Entry>>;

/** The size of each group's first page. It is small, because most ranges are short and every group is asked. */
const FIRST_PAGE_KEYS = 100;

export type Scanned<Entry extends Keyed = PageEntry> = Entry & { readonly served: ServedBy };

/** A cursor over one group's keys in the range, which fetches them page by page. */
class Part<Entry extends Keyed> {
  readonly #group: GroupId;
  readonly #ask: AskForPage<Entry>;
  readonly #wanted: PartOfRange;
  readonly #detail: ScanDetail;
  #left: KeyRange | undefined;
  #keysMax: number;
  #page: GroupPage<Entry> | undefined;
  #place = 0;
  /** The page's keys as strings, which compare in byte order. */
  #names: readonly string[] = [];

  constructor(group: GroupId, ask: AskForPage<Entry>, wanted: PartOfRange, detail: ScanDetail) {
    this.#group = group;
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

  /** Fetches the next page. Returns undefined after the last one. */
  async nextPage(): Promise<GroupPage<Entry> | undefined> {
    if (this.#left === undefined) return undefined;
    const { start, end } = this.#left;
    const { reverse } = this.#wanted;
    const detail = this.#detail;
    const page = await this.#ask(this.#group, {
      type: 'scan',
      key: start,
      end,
      reverse,
      detail,
      keysMax: this.#keysMax,
    });
    this.#left = page.next && (reverse ? { start, end: page.next } : { start: page.next, end });
    this.#keysMax = PAGE_KEYS_MAX;
    this.#page = page;
    this.#names = page.entries.map(({ key }) => bytesToMapKey(key));
    this.#place = 0;
    return page;
  }

  take(): Scanned<Entry> | undefined {
    const entry = this.#page?.entries[this.#place];
    this.#place += 1;
    return entry && this.#page && { served: this.#page.served, ...entry };
  }
}

/** Yields each key of the range once, in order. */
export async function* scanGroups<Entry extends Keyed>(
  groups: readonly GroupId[],
  ask: AskForPage<Entry>,
  wanted: PartOfRange,
  detail: ScanDetail,
): AsyncGenerator<Scanned<Entry>, void, undefined> {
  const parts = groups.map((group) => new Part(group, ask, wanted, detail));
  const isBefore = (a: string, b: string): boolean => a < b !== wanted.reverse;
  for (let left = wanted.limit; left > 0; left -= 1) {
    // A page may be empty although others follow it.
    for (
      let empty = parts.filter((part) => part.isEmpty);
      empty.length > 0;
      empty = empty.filter((part) => part.isEmpty)
    )
      await Promise.all(empty.map((part) => part.nextPage()));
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
export async function countGroups(groups: readonly GroupId[], ask: AskForPage, wanted: PartOfRange): Promise<number> {
  const counts = groups.map(async (group) => {
    const part = new Part(group, ask, wanted, 'count');
    let count = 0;
    for (let page = await part.nextPage(); page !== undefined; page = await part.nextPage()) count += page.count;
    return count;
  });
  return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
}

/** Yields the pages that count one group's keys in the range, and summarize their TTLs. */
export async function* countWithTtls(group: GroupId, ask: AskForPage, range: KeyRange): AsyncIterable<Page> {
  const part = new Part(group, ask, { range, reverse: false, limit: Infinity }, 'ttl-count');
  for (let page = await part.nextPage(); page !== undefined; page = await part.nextPage()) yield page;
}
