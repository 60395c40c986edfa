/**
 * Scans and counts a range. Keys are placed by their hash, so every partition has some keys of every range. Stateless.
 */
import type { Clock, KeyRange, Page, PageEntry, ScanDetail, ScanQuery } from '@kvorum/common';
import { bytesToMapKey, PAGE_KEYS_MAX } from '@kvorum/common';
import type { Followed } from '@kvorum/common/internal';
import { pagesIn, runFor } from '@kvorum/common/internal';
import type { ServedBy } from '../../calls/key-value.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import { Merge, partitionSource } from '../../partitions/merge.ts';
import type { Partition } from '../../partitions/partition.ts';
import type { ReadPage } from '../../partitions/walk.ts';
import { walkPages } from '../../partitions/walk.ts';

export interface RangeScan {
  readonly range: KeyRange;
  readonly reverse: boolean;
  /** The maximum number of keys to return. */
  readonly limit: number;
  /** How many keys the consumer is likely to take, if it may take more. It sizes the first pages and batches. */
  readonly likelyKeys?: number | undefined;
  /** While it is allowed, a partition's next page of likely keys is read before the consumer needs it. */
  readonly readAhead?: { readonly clock: Clock; isAllowed(): boolean } | undefined;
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
  partition: Partition,
  query: ScanQuery,
) => Promise<GroupPage<Entry>>;

/** The size of each group's first page. It is small, because most ranges are short and every group is asked. */
const FIRST_PAGE_KEYS = 100;
/** Bounds the work between two turns of the event loop, and the work that is lost if a consumer stops early. */
const BATCH_KEYS_MAX = 64;

export type Scanned<Entry extends Keyed = PageEntry> = Entry & { readonly served: ServedBy };

/** Where the scan of a partition continues. */
interface Position {
  readonly rest: KeyRange;
  /** The keys of the earlier pages. */
  readonly keys: number;
}

/** The pages of one reply. `items` and `count` lack the omitted keys. */
interface Run<Entry extends Keyed> {
  readonly pages: readonly GroupPage<Entry>[];
  readonly items: readonly Scanned<Entry>[];
  readonly count: number;
}

/** Yields each key of the range once, in order. No batch is empty. */
export async function* scanBatches<Entry extends Keyed>(
  partitions: readonly Partition[],
  ask: AskForPage<Entry>,
  wanted: RangeScan,
  detail: ScanDetail,
): AsyncGenerator<Scanned<Entry>[], void, undefined> {
  const { limit, likelyKeys = limit } = wanted;
  const read = readingAhead(runReader(ask, wanted, detail), wanted);
  const sources = partitions.map((partition) => partitionSource(partition, read));
  // Map keys compare in byte order.
  const merge = new Merge(sources, ({ key }) => bytesToMapKey(key), wanted.reverse);
  let taken = 0;
  while (taken < limit && (await merge.fill())) {
    await timeSlice();
    const goal = taken < likelyKeys ? Math.min(likelyKeys, limit) : limit;
    const batch = merge.takeUpTo(Math.min(goal - taken, BATCH_KEYS_MAX));
    taken += batch.length;
    yield batch;
  }
}

/** Like `scanBatches`, one key at a time. */
export async function* scanGroups<Entry extends Keyed>(
  partitions: readonly Partition[],
  ask: AskForPage<Entry>,
  wanted: RangeScan,
  detail: ScanDetail,
): AsyncGenerator<Scanned<Entry>, void, undefined> {
  for await (const batch of scanBatches(partitions, ask, wanted, detail))
    for (const entry of batch) {
      await timeSlice();
      yield entry;
    }
}

/** Counts the keys in the range. The partitions count concurrently. */
export async function countGroups(
  partitions: readonly Partition[],
  ask: AskForPage,
  wanted: RangeScan,
): Promise<number> {
  const read = runReader(ask, wanted, wanted.omits === undefined ? 'count' : 'keys');
  let total = 0;
  const countIn = async (partition: Partition): Promise<void> => {
    for await (const { count } of walkPages([partition], read)) total += count;
  };
  await Promise.all(partitions.map(countIn));
  return total;
}

/** Yields the pages that count one partition's keys in the range, and summarize their TTLs. */
export async function* countWithTtls(partition: Partition, ask: AskForPage, range: KeyRange): AsyncIterable<Page> {
  const read = runReader(ask, { range, reverse: false, limit: Infinity }, 'ttl-count');
  for await (const { pages } of walkPages([partition], read)) yield* pages;
}

/** Lets the server prepare a page while the client works on the one before. */
function readingAhead<Entry extends Keyed>(
  read: ReadPage<Position, Run<Entry>>,
  { limit, likelyKeys = limit, readAhead }: RangeScan,
): ReadPage<Position, Run<Entry>> {
  const started = new Map<Partition, ReturnType<typeof read>>();
  let keys = 0;
  return async (partition, from) => {
    const reading = started.get(partition) ?? read(partition, from);
    started.delete(partition);
    const run = await reading;
    keys += run.count;
    if (run.next !== undefined && keys < likelyKeys && readAhead?.isAllowed() === true) {
      const next = read(partition, run.next);
      started.set(partition, next);
      // A read that fails before it is needed is repeated then.
      next.catch(() => started.delete(partition));
      // Requests leave at the end of the turn, which the work on this page would delay.
      await new Promise<void>((resolve) => readAhead.clock.defer(resolve));
    }
    return run;
  };
}

function runReader<Entry extends Keyed>(
  ask: AskForPage<Entry>,
  { range, reverse, limit, likelyKeys = limit, omits }: RangeScan,
  detail: ScanDetail,
): ReadPage<Position, Run<Entry>> {
  const isCount = detail === 'count' || detail === 'ttl-count';
  const firstKeysMax = Math.min(likelyKeys, isCount ? PAGE_KEYS_MAX : FIRST_PAGE_KEYS);
  return async (partition, from) => {
    const { start, end } = from?.rest ?? range;
    const keysMax = from === undefined ? firstKeysMax : PAGE_KEYS_MAX;
    const keys = from?.keys ?? 0;
    // Beyond the likely keys, each run doubles what has been read, so a consumer that needs a few more reads few more.
    const run = runFor(Math.max(0, Math.min(limit - keys, Math.max(likelyKeys - keys, keys))));
    const pages = pagesIn(await ask(partition, { type: 'scan', key: start, end, reverse, detail, keysMax, run }));
    const items: Scanned<Entry>[] = [];
    for (const { entries, served } of pages)
      for (const entry of entries) if (omits?.(entry.key) !== true) items.push({ served, ...entry });
    const count = isCount ? pages.reduce((sum, page) => sum + page.count, 0) : items.length;
    const next = pages.at(-1)?.next;
    const rest = next && (reverse ? { start, end: next } : { start: next, end });
    return { pages, items, count, next: rest && { rest, keys: keys + count } };
  };
}
