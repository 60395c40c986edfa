/**
 * Implements `client.history`: merges the pages of the groups by time, and holds one run of pages of each. After a
 * split, the heirs continue from the places of their parents.
 */
import type { GroupId, KeyRange, Layout, Version } from '@kvorum/common';
import { groupOfKey, PAGE_KEYS_MAX } from '@kvorum/common';
import type { GroupAddress, HistoryPosition, HistoryQuery, PastChange } from '@kvorum/common/internal';
import { ancestorOf, countsOf, dataGroups, keyAfter, layoutAfter, runFor, splitsOf } from '@kvorum/common/internal';
import { badArgument, badRequest, checkLimit, keyRange } from '../calls/options/arguments.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { withGetter, withKeyText, withText } from '../calls/boundary/results.ts';
import { timeSlice } from '../calls/boundary/time-slices.ts';
import { omissionOf } from '../calls/options/omit-index-keys.ts';
import type { HistoryEntry, HistoryOptions } from '../calls/history-calls.ts';
import type { KeyScope } from '../calls/options/key-scope.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import { refreshLayout } from '../calls/current-layout.ts';
import { addressOf, GroupSplitError } from '../core/routing/addresses.ts';
import type { HistoryCursor, Place } from './history-cursor.ts';
import { foreignCursor, formatHistoryCursor, parseHistoryCursor } from './history-cursor.ts';
import type { HistoryPage } from './read-page.ts';
import { readHistoryPage } from './read-page.ts';

type Filter = Omit<HistoryQuery, 'before'>;

/** One group's part of the history, page by page. */
export class GroupHistory {
  /** Undefined if no change is left. */
  place: Place | undefined;
  /** The log time of the last page, if the group reports it. */
  logMs: number | undefined;
  readonly address: GroupAddress;
  readonly #context: ClientContext;
  readonly #options: CallOptions;
  #query: HistoryQuery | undefined;
  /** The fetched changes that have not been returned yet, oldest first. */
  #changes: PastChange[] = [];

  constructor(
    context: ClientContext,
    options: CallOptions,
    filter: Filter,
    address: GroupAddress,
    before?: HistoryPosition,
  ) {
    this.#context = context;
    this.#options = options;
    this.address = address;
    this.place = { group: address.group, before };
    // A filter with a full page sets no limit.
    const run = runFor(filter.changesMax < PAGE_KEYS_MAX ? filter.changesMax : Infinity);
    this.#query = { ...filter, before, run };
  }

  get newest(): PastChange | undefined {
    return this.#changes.at(-1);
  }

  /** Reads pages until it has a change, or none is left. */
  async fill(): Promise<void> {
    while (this.#changes.length === 0 && this.#query !== undefined) {
      const page: HistoryPage = await readHistoryPage(this.#context, this.#options, this.address, this.#query);
      this.#changes = page.changes.filter(({ details }) => details?.isPurged !== true).reverse();
      this.logMs = page.logMs;
      this.#query = page.next && { ...this.#query, before: page.next };
    }
    const position = this.newest?.position;
    this.place = position && { group: this.address.group, before: { ...position, offset: position.offset + 1 } };
  }

  take(): PastChange {
    const change = this.#changes.pop() as PastChange;
    this.place = { group: this.address.group, before: change.position };
    return change;
  }
}

export function filterOf({ start, end }: KeyRange, limit: number, sinceWallMs = 0, version?: Version): Filter {
  return { type: 'history', key: start, end, sinceWallMs, version, changesMax: Math.min(limit, PAGE_KEYS_MAX) };
}

export function rangeOfKey(key: Uint8Array): KeyRange {
  return { start: key, end: keyAfter(key) };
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
  const cached = context.core.layout ?? (await context.ready(options));
  const omits = omissionOf(options);
  const filter = { ...filterOf(range, limit, sinceWallMs), isDetailed: true } as const;
  const subject = `${cached.clusterId} ${range.start.join()} ${key !== undefined}`;
  const given = cursor === undefined ? undefined : parseHistoryCursor(subject, cursor);
  const layout = (given?.splits ?? 0) > splitsOf(cached) ? await refreshLayout(context, cached, options) : cached;
  if (given !== undefined) checkCursor(layout, key, given);
  const partsFrom = (current: Layout, from: HistoryCursor | undefined): GroupHistory[] =>
    placesIn(current, key, from).map(
      ({ group, before }) => new GroupHistory(context, options, filter, addressOf(current, group), before),
    );
  let parts = partsFrom(layout, given);
  for (let left = limit, spent = parts; left > 0;) {
    try {
      await Promise.all(spent.map((part) => part.fill()));
    } catch (error) {
      if (!(error instanceof GroupSplitError)) throw error;
      parts = spent = partsFrom(await context.ready(options), cursorOf(parts));
      continue;
    }
    let next: GroupHistory | undefined;
    for (const part of parts) if ((part.newest?.wallMs ?? -1) > (next?.newest?.wallMs ?? -1)) next = part;
    if (next === undefined) return;
    const change = next.take();
    spent = [next];
    if (omits?.(change.key) === true) continue;
    left -= 1;
    await timeSlice();
    yield entryOf(keyScope, change, next.address.group, subject, cursorOf(parts));
  }
}

function checkSince(since: unknown): number {
  if (since === undefined) return 0;
  if (since instanceof Date && !Number.isNaN(since.getTime())) return Math.max(0, since.getTime());
  throw badArgument('since must be a valid Date, such as new Date(Date.now() - 3_600_000)', since);
}

function groupsIn(layout: Layout, key: Uint8Array | undefined): GroupId[] {
  return key === undefined ? dataGroups(layout) : [groupOfKey(layout, key)];
}

function checkCursor(layout: Layout, key: Uint8Array | undefined, { splits, places }: HistoryCursor): void {
  const unnamed = new Set(groupsIn(layoutAfter(layout, splits), key));
  if (splits > splitsOf(layout) || !places.every(({ group }) => unnamed.delete(group))) throw foreignCursor();
}

/** Returns where each group of the layout starts. An heir continues from the place of its ancestor in the cursor. */
function placesIn(layout: Layout, key: Uint8Array | undefined, cursor: HistoryCursor | undefined): Place[] {
  const groups = groupsIn(layout, key);
  if (cursor === undefined) return groups.map((group) => ({ group, before: undefined }));
  const counts = countsOf(layout);
  const places = new Map(cursor.places.map((place) => [place.group, place]));
  return groups.flatMap((group) => {
    const place = places.get(ancestorOf(counts, group, cursor.splits));
    return place === undefined ? [] : { ...place, group };
  });
}

function cursorOf(parts: readonly GroupHistory[]): HistoryCursor {
  const places = parts.map(({ place }) => place).filter((place) => place !== undefined);
  return { splits: parts[0]?.address.splits ?? 0, places };
}

function entryOf(
  keyScope: KeyScope,
  change: PastChange,
  group: GroupId,
  subject: string,
  cursor: HistoryCursor,
): HistoryEntry {
  const { type, key, revision, wallMs, author, value, previous, details } = change;
  const entry = {
    type,
    key: keyScope.localKey(key),
    version: revision,
    time: new Date(wallMs),
    transaction: details?.decidedAt ? `${details.home || group}-${details.decidedAt}` : undefined,
    author: author === '' ? undefined : author,
    value: value && new Uint8Array(value),
    ttlMs: typeof details?.expiry === 'number' ? details.expiry : undefined,
    isPreviousMissing: previous === undefined && details?.wasAbsent === false && details.decidedAt > 0,
    previous: previous && withText({ version: previous.version, value: new Uint8Array(previous.value) }),
  };
  return withGetter(withKeyText(withText(entry)), 'cursor', () => formatHistoryCursor(subject, cursor)) as HistoryEntry;
}
