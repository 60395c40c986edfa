/** Implements `client.history`, which merges the changes of the partitions by time. Stateless. */
import type { KeyRange, Version } from '@kvorum/common';
import { PAGE_KEYS_MAX } from '@kvorum/common';
import type { HistoryPosition, HistoryQuery, PastChange } from '@kvorum/common/internal';
import { keyAfter, runFor } from '@kvorum/common/internal';
import { badArgument, badRequest, checkLimit, keyRange } from '../calls/options/arguments.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { withGetter, withKeyText, withText } from '../calls/boundary/results.ts';
import { timeSlice } from '../calls/boundary/time-slices.ts';
import { omissionOf } from '../calls/options/omit-index-keys.ts';
import type { HistoryEntry, HistoryOptions } from '../calls/history-calls.ts';
import type { KeyScope } from '../calls/options/key-scope.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import type { Place } from './history-cursor.ts';
import { firstPlaces, formatHistoryCursor, parseHistoryCursor } from './history-cursor.ts';
import type { HistoryPage } from './read-page.ts';
import { readHistoryPage } from './read-page.ts';
import { Merge, partitionSource } from '../partitions/merge.ts';
import type { Partition } from '../partitions/partition.ts';
import { inPartition, pagesFrom } from '../partitions/walk.ts';

type Filter = Omit<HistoryQuery, 'before'>;

/** A change, with the partition that has returned it. */
interface Found {
  readonly partition: Partition;
  readonly change: PastChange;
}

export function filterOf({ start, end }: KeyRange, limit: number, sinceWallMs = 0, version?: Version): Filter {
  return { type: 'history', key: start, end, sinceWallMs, version, changesMax: Math.min(limit, PAGE_KEYS_MAX) };
}

export function rangeOfKey(key: Uint8Array): KeyRange {
  return { start: key, end: keyAfter(key) };
}

/** Yields the changes of one key, newest first, each with the log time of its page if the group reports that. */
export async function* changesOfKey(
  context: ClientContext,
  options: CallOptions,
  filter: Filter,
): AsyncGenerator<{ readonly change: PastChange; readonly logMs: number | undefined }, void, undefined> {
  const read = (before: HistoryPosition | undefined) =>
    inPartition(context, filter.key, options, (partition) => readChanges(context, options, partition, filter, before));
  for await (const { items, logMs } of pagesFrom(undefined, read))
    for (const { change } of items) yield { change, logMs };
}

/** Reads a run of pages, without the purged changes. */
async function readChanges(
  context: ClientContext,
  options: CallOptions,
  partition: Partition,
  filter: Filter,
  before: HistoryPosition | undefined,
): Promise<HistoryPage & { readonly items: Found[] }> {
  // A filter with a full page sets no limit.
  const run = runFor(filter.changesMax < PAGE_KEYS_MAX ? filter.changesMax : Infinity);
  const page = await readHistoryPage(context, options, partition, { ...filter, before, run });
  const kept = page.changes.filter(({ details }) => details?.isPurged !== true);
  return { ...page, items: kept.map((change) => ({ partition, change })) };
}

export async function* readHistory(
  { context, keyScope }: ClientScope,
  options: HistoryOptions,
): AsyncGenerator<HistoryEntry, void, undefined> {
  const { key: givenKey, prefix, since, cursor } = options;
  if ((givenKey === undefined) === (prefix === undefined))
    throw badRequest('history() needs either a key or a prefix, as in history({ key })');
  const key = givenKey === undefined ? undefined : keyScope.key(givenKey).slice();
  const limit = checkLimit(options.limit);
  const range = key ? rangeOfKey(key) : keyScope.range(keyRange({ prefix }));
  const sinceWallMs = checkSince(since);
  const layout = context.core.layout ?? (await context.ready(options));
  const omits = omissionOf(options);
  const filter = { ...filterOf(range, limit, sinceWallMs), isDetailed: true } as const;
  const subject = { text: `${layout.clusterId} ${range.start.join()} ${key !== undefined}`, key };
  const places =
    cursor === undefined ? firstPlaces(layout, subject) : await parseHistoryCursor(context, options, subject, cursor);
  const read = (partition: Partition, before: HistoryPosition | undefined) =>
    readChanges(context, options, partition, filter, before);
  const sources = places.map(({ partition, before }) => partitionSource(partition, read, before));
  const merge = new Merge(sources, ({ change }) => change.wallMs, true);
  for (let left = limit; left > 0 && (await merge.fill());) {
    const { heads } = merge;
    const taken = merge.take();
    if (omits?.(taken.change.key) === true) continue;
    left -= 1;
    await timeSlice();
    const rest = heads.map((head) => (head === taken ? placeBehind(head) : placeAt(head)));
    yield entryOf(keyScope, taken, () => formatHistoryCursor(context.core.layout ?? layout, subject, rest));
  }
}

function checkSince(since: unknown): number {
  if (since === undefined) return 0;
  if (since instanceof Date && !Number.isNaN(since.getTime())) return Math.max(0, since.getTime());
  throw badArgument('since must be a valid Date, such as new Date(Date.now() - 3_600_000)', since);
}

function placeBehind({ partition, change }: Found): Place {
  return { partition, before: change.position };
}

function placeAt({ partition, change: { position } }: Found): Place {
  return { partition, before: { ...position, offset: position.offset + 1 } };
}

function entryOf(keyScope: KeyScope, { partition, change }: Found, cursor: () => string): HistoryEntry {
  const { type, key, revision, wallMs, author, value, previous, details } = change;
  const entry = {
    type,
    key: keyScope.localKey(key),
    version: revision,
    time: new Date(wallMs),
    transaction: details?.decidedAt ? `${details.home || partition.group}-${details.decidedAt}` : undefined,
    author: author === '' ? undefined : author,
    value: value && new Uint8Array(value),
    ttlMs: typeof details?.expiry === 'number' ? details.expiry : undefined,
    isPreviousMissing: previous === undefined && details?.wasAbsent === false && details.decidedAt > 0,
    previous: previous && withText({ version: previous.version, value: new Uint8Array(previous.value) }),
  };
  return withGetter(withKeyText(withText(entry)), 'cursor', cursor) as HistoryEntry;
}
