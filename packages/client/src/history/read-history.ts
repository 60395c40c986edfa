/** Implements `client.history`: merges the pages of the groups by time, and holds one page of each. */
import type { GroupId, KeyRange, Layout, Version } from '@kvorum/common';
import { encodeUtf8, fnv1a, groupOfKey, KvorumError, PAGE_KEYS_MAX } from '@kvorum/common';
import type { HistoryPosition, HistoryQuery, PastChange } from '@kvorum/common/internal';
import { dataGroups, keyAfter } from '@kvorum/common/internal';
import { badArgument, badRequest, checkLimit, keyRange } from '../calls/options/arguments.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { unexpected, withGetter, withKeyText, withText } from '../calls/boundary/results.ts';
import { timeSlice } from '../calls/boundary/time-slices.ts';
import { known, refuseUnknownOptions } from '../calls/options/unknown-options.ts';
import type { HistoryEntry, HistoryOptions } from '../calls/history-calls.ts';
import type { KeyScope } from '../calls/options/key-scope.ts';
import type { ClientScope } from '../calls/client-scope.ts';

/** The position before which a group's remaining changes lie. */
type Place = HistoryPosition & { readonly group: GroupId };
type Start = Pick<Place, 'group'> & Partial<Place>;
type Filter = Omit<HistoryQuery, 'before'>;

/** One group's part of the history, page by page. */
export class GroupHistory {
  /** Undefined if no change is left. It is known after the first `fill`. */
  place: Place | undefined;
  /** The log time of the last page, if the group reports it. */
  logMs: number | undefined;
  readonly group: GroupId;
  readonly #context: ClientContext;
  readonly #options: CallOptions;
  #query: HistoryQuery | undefined;
  /** The fetched changes that have not been returned yet, oldest first. */
  #changes: PastChange[] = [];

  constructor(context: ClientContext, options: CallOptions, filter: Filter, { group, segment, offset = 0 }: Start) {
    this.#context = context;
    this.#options = options;
    this.group = group;
    this.#query = { ...filter, before: segment === undefined ? undefined : { segment, offset } };
  }

  get newest(): PastChange | undefined {
    return this.#changes.at(-1);
  }

  /** Reads pages until it has a change, or none is left. */
  async fill(): Promise<void> {
    while (this.#changes.length === 0 && this.#query !== undefined) {
      const { reply } = await this.#context.submit(this.#query, this.#options, undefined, {
        group: this.group,
        splits: 0,
      });
      if (reply.type !== 'history') throw unexpected(reply);
      this.#changes = reply.changes.filter(({ details }) => details?.isPurged !== true).reverse();
      this.logMs = reply.logMs;
      this.#query = reply.next && { ...this.#query, before: reply.next };
    }
    const position = this.newest?.position;
    this.place = position && { group: this.group, segment: position.segment, offset: position.offset + 1 };
  }

  take(): PastChange {
    const change = this.#changes.pop() as PastChange;
    this.place = { group: this.group, ...change.position };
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
  refuseUnknownOptions('history', options, {
    key: true,
    prefix: true,
    since: true,
    limit: true,
    cursor: true,
    ...known.call,
  });
  const { key: givenKey, prefix, since, cursor } = options ?? {};
  if ((givenKey === undefined) === (prefix === undefined))
    throw badRequest('history() needs either a key or a prefix, as in history({ key })');
  const key = givenKey === undefined ? undefined : keyScope.key(givenKey).slice();
  const limit = checkLimit(options.limit);
  const range = key ? rangeOfKey(key) : keyScope.range(keyRange({ prefix }));
  const sinceWallMs = checkSince(since);
  const layout = context.core.layout ?? (await context.ready(options));
  const filter = { ...filterOf(range, limit, sinceWallMs), isDetailed: true } as const;
  const subject = `${layout.clusterId} ${range.start.join()} ${key !== undefined}`;
  const parts = startsOf(layout, key, subject, cursor).map(
    (start) => new GroupHistory(context, options, filter, start),
  );
  for (let left = limit, spent = parts; left > 0; left -= 1) {
    await Promise.all(spent.map((part) => part.fill()));
    let next: GroupHistory | undefined;
    for (const part of parts) if ((part.newest?.wallMs ?? -1) > (next?.newest?.wallMs ?? -1)) next = part;
    if (next === undefined) return;
    const change = next.take();
    spent = [next];
    await timeSlice();
    yield entryOf(
      keyScope,
      change,
      next.group,
      subject,
      parts.map(({ place }) => place),
    );
  }
}

function checkSince(since: unknown): number {
  if (since === undefined) return 0;
  if (since instanceof Date && !Number.isNaN(since.getTime())) return Math.max(0, since.getTime());
  throw badArgument('since must be a valid Date, such as new Date(Date.now() - 3_600_000)', since);
}

/** Appends a checksum that ties the text to its subject. */
export function withChecksum(subject: string, text: string): string {
  return `${text}-${fnv1a(encodeUtf8(`${subject} ${text}`)).toString(36)}`;
}

/** Returns where to start in each group. A cursor lists `group.segment.offset` for each group that has changes left. */
function startsOf(layout: Layout, key: Uint8Array | undefined, subject: string, cursor: unknown): readonly Start[] {
  const groups = key === undefined ? dataGroups(layout) : [groupOfKey(layout, key)];
  if (cursor === undefined) return groups.map((group) => ({ group }));
  const unnamed = new Set(groups);
  const places = typeof cursor === 'string' ? cursor.slice(0, cursor.indexOf('-')) : '';
  return (cursor === withChecksum(subject, places) ? places.split('_', groups.length + 1) : ['']).map((text) => {
    const [group = 0, segment = 0, offset = 0] = text.split('.').map(Number);
    if (/^\d{1,5}\.\d{1,15}\.\d{1,15}$/.test(text) && unnamed.delete(group)) return { group, segment, offset };
    const message = 'the cursor does not belong to this history; pass that of an entry for the same key or prefix';
    throw new KvorumError('bad-cursor', message);
  });
}

function entryOf(
  keyScope: KeyScope,
  change: PastChange,
  group: GroupId,
  subject: string,
  places: readonly (Place | undefined)[],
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
  const cursor = (): string =>
    withChecksum(
      subject,
      places.flatMap((place) => (place ? `${place.group}.${place.segment}.${place.offset}` : [])).join('_'),
    );
  return withGetter(withKeyText(withText(entry)), 'cursor', cursor) as HistoryEntry;
}
