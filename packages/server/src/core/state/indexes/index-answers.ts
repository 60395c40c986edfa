/** Answers the queries on indexes, from a group's tables or from a pin of them. Stateless. */
import type { PageEntry } from '@kvorum/common';
import { equalBytes, PAGE_BYTES_MAX, PAGE_BYTES_READ_MAX, PAGE_KEYS_MAX } from '@kvorum/common';
import type {
  IndexAnswer,
  IndexEntriesAnswer,
  IndexEntriesQuery,
  IndexEntry,
  IndexEntryQuery,
  IndexListAnswer,
  IndexMark,
  IndexQuery,
  IndexState,
} from '@kvorum/common/internal';
import { bucketPrefixOf, indexEntryBytes, isEntryOf, pageOf } from '@kvorum/common/internal';
import { overlap } from '../../storage/cold-read.ts';
import { compareKey } from '../../storage/key-order.ts';
import type { KeyTable, OverdueKeys } from '../key-value/key-table.ts';
import { positionOf, recordNamedBy } from './index-records.ts';
import type { IndexReader } from './index-table.ts';
import type { Registration } from './registration-table.ts';

export interface IndexSource {
  readonly indexes: IndexReader;
  readonly keys: KeyTable;
  readonly overdue: OverdueKeys | undefined;
  readonly isRestoring: boolean;
  /** Set for a pin with intents, which change its keys but not its entry lists. */
  readonly hasStaleLists?: boolean;
}

/** A client reads this many records at once, so a page with fewer would cost it more round trips than it saves. */
const RECORDS_PER_PAGE_MIN = 64;

export function answerIndexQuery(source: IndexSource, query: IndexQuery): IndexAnswer {
  switch (query.type) {
    case 'index-marks': {
      const index = source.indexes.registrationOf(query.key);
      const page = index ? source.indexes.marksAfter(index, query.after) : { marks: [], next: undefined };
      return { type: 'index-marks', state: stateOf(index, source.isRestoring), ...page };
    }
    case 'index-entry': {
      const found = source.keys.forQueries.get(query.key);
      const entries = found ? [{ key: query.key, version: found.version, value: found.value }] : [];
      return entriesAnswer(source, query, entries, undefined);
    }
    case 'index-entries': {
      const page = pageOf(source.keys.forQueries, { ...query, type: 'scan', detail: 'values' });
      const entries = page.entries.filter(({ key }) => isEntryOf(query.marker, key));
      return entriesAnswer(source, query, entries, page.next);
    }
    case 'index-list':
      return listIndexes(source.indexes, query.key);
  }
}

export function stateOf(index: Registration | undefined, isRestoring: boolean): IndexState | undefined {
  if (index === undefined) return undefined;
  const { since, isVerified, newestMark } = index;
  return isRestoring ? { since, isVerified, newestMark, isRestoring } : { since, isVerified, newestMark };
}

/**
 * Adds the details to the entries, and ends the page earlier if they fill it. If a few large records fill it, the other
 * entries follow without details instead.
 */
function entriesAnswer(
  { indexes, keys, overdue, isRestoring, hasStaleLists }: IndexSource,
  query: IndexEntryQuery | IndexEntriesQuery,
  found: readonly PageEntry[],
  pageNext: Uint8Array | undefined,
): IndexEntriesAnswer {
  const { type, marker, detail, marksAfter } = query;
  const index = indexes.registrationOf(marker);
  const prefix = (index?.prefix ?? bucketPrefixOf(marker)) as Uint8Array;
  const records = overdue === undefined ? keys.forQueries : keys.without(overdue);
  const readsLists = (detail === 'listed' || (detail === 'records' && type === 'index-entries')) && !hasStaleLists;
  // Only a count relies on the lists. With its record, an entry is unlisted mainly while a mark or an orphan says so.
  const isTidy = index?.isVerified === true && index.marks + index.orphans === 0 && !isRestoring;
  const presumesListed = readsLists && detail === 'records' && isTidy;
  const entries: IndexEntry[] = [];
  let bytes = 0;
  let bytesRead = 0;
  overlap(found, ({ key, version, value }) => {
    if (bytes >= PAGE_BYTES_MAX || bytesRead >= PAGE_BYTES_READ_MAX) return;
    const holder = value as Uint8Array;
    const recordKey = detail === 'holders' ? undefined : recordNamedBy(prefix, holder);
    // Only a stored record has a list, so its value matters only if it may be overdue.
    const readsRecord = detail === 'records' || overdue !== undefined;
    const stored = recordKey && readsRecord ? records.get(recordKey) : undefined;
    const readsList = readsLists && !presumesListed && index && recordKey && (stored !== undefined || !readsRecord);
    const listed = readsList && !indexes.isMarked(index, recordKey) ? indexes.listedPositions(index, recordKey) : [];
    const position = readsList ? positionOf(index, key) : key;
    const isListed = presumesListed ? stored !== undefined : listed.some((each) => equalBytes(each, position));
    const record = detail === 'records' && stored ? { version: stored.version, value: stored.value } : undefined;
    const entry = { key, version, holder, record, isListed };
    entries.push(entry);
    bytes += indexEntryBytes(entry);
    bytesRead += listed.reduce((sum, { length }) => sum + length, stored?.value.length ?? 0);
  });
  if (detail === 'records' && entries.length < RECORDS_PER_PAGE_MIN)
    for (const { key, version, value } of found.slice(entries.length))
      entries.push({ key, version, holder: value as Uint8Array, record: undefined, isListed: false });
  // A reverse page continues below its last key. A forward page continues at the first key that was left out.
  const isReverse = type === 'index-entries' && query.reverse;
  const next = entries.length === found.length ? pageNext : (isReverse ? entries.at(-1) : found[entries.length])?.key;
  const marks = index && marksAfter !== undefined ? allMarksAfter(indexes, index, marksAfter) : undefined;
  return { type: 'index-entries', state: stateOf(index, isRestoring), entries, next, marks };
}

/** Returns undefined if the marks exceed a page. */
function allMarksAfter(indexes: IndexReader, index: Registration, after: number): IndexMark[] | undefined {
  const { marks, next } = indexes.marksAfter(index, after);
  return next === undefined ? marks : undefined;
}

function listIndexes({ registrations }: IndexReader, from: Uint8Array): IndexListAnswer {
  const rest = registrations.filter(({ marker }) => compareKey(marker, from) >= 0);
  const indexes: IndexListAnswer['indexes'][number][] = [];
  let bytes = 0;
  for (const { marker, marks, orphans } of rest.sort((a, b) => compareKey(a.marker, b.marker))) {
    if (indexes.length === PAGE_KEYS_MAX || bytes >= PAGE_BYTES_MAX)
      return { type: 'index-list', indexes, next: marker };
    indexes.push({ marker, marks, orphans });
    bytes += marker.length;
  }
  return { type: 'index-list', indexes, next: undefined };
}
