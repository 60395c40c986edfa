/**
 * Answers the query for a page of a group's history, by reading its segments from the newest to the oldest. Stateless.
 */
import { copyBytes, PAGE_BYTES_MAX, PAGE_BYTES_READ_MAX } from '@kvorum/common';
import type { HistoryAnswer, HistoryPosition, HistoryQuery, PastChange } from '@kvorum/common/internal';
import { isEntryKey, pastChangeBytes } from '@kvorum/common/internal';
import { COLD, overlap } from '../../storage/cold-read.ts';
import { mark } from '../../support/marks.ts';
import type { HistoryView } from '../history/history-view.ts';
import type { Previous } from '../history/previous-records.ts';
import type { PreviousReader } from '../history/previous-values.ts';
import { pastExpiryOf, SegmentCursor } from '../history/segment.ts';

/** An offset past every change of a segment. */
const END = 2 ** 31;
/** Small segments cost a lookup each. */
const SEGMENTS_PER_PAGE_MAX = 128;
/** The number of further segments that are loaded in parallel after a cold one. */
const READ_AHEAD = 16;

interface Match {
  readonly change: PastChange;
  /** The change's number among the segment's deferred changes; -1 if its previous value is not deferred. */
  readonly ordinal: number;
}

/** Throws `COLD`. */
export function historyPage(history: HistoryView, query: HistoryQuery, logMs: number): HistoryAnswer {
  if (query.heir !== undefined) mark('split-history-of-heir');
  const { inherited } = history;
  const page = { ...changesPage(history, query), ...(inherited && { inherited }) };
  if (query.isDetailed !== true) return page;
  const reach = history.reachOf({ start: query.key, end: query.end });
  return query.hasDeadlines ? { ...page, reach, logMs: Math.floor(logMs) } : { ...page, reach };
}

function changesPage(history: HistoryView, query: HistoryQuery): HistoryAnswer {
  const { openNumber, spans } = history;
  const oldest = spans.find(({ wallMsMax }) => wallMsMax >= query.sinceWallMs)?.first ?? Infinity;
  const { before, version } = query;
  let position = before !== undefined && before.segment <= openNumber ? before : { segment: openNumber, offset: END };
  const lowest = Math.max(oldest, position.segment - SEGMENTS_PER_PAGE_MAX);
  const changes: PastChange[] = [];
  let [readBytes, pageBytes] = [0, 0];
  while (position.segment >= lowest && readBytes < PAGE_BYTES_READ_MAX) {
    const bytes = segmentBytes(history, position.segment);
    readBytes += bytes.length;
    const matches = matchesBefore(position, bytes, history, query).reverse();
    const previous = history.previousValuesOf(position.segment);
    for (const place of matches.keys()) {
      const change = completed(matches, place, previous);
      if (version === undefined || version === change.revision || version === change.previous?.version) {
        changes.push(change);
        pageBytes += pastChangeBytes(change);
      }
      if (changes.length === query.changesMax || pageBytes >= PAGE_BYTES_MAX || previous.bytes >= PAGE_BYTES_READ_MAX)
        return { type: 'history', changes, next: change.position };
    }
    readBytes += previous.bytes;
    position = { segment: position.segment - 1, offset: END };
  }
  return { type: 'history', changes, next: position.segment >= oldest ? position : undefined };
}

function segmentBytes(history: HistoryView, number: number): Uint8Array {
  try {
    return history.segment(number)?.bytes ?? new Uint8Array();
  } catch (error) {
    const following = Array.from({ length: READ_AHEAD }, (_, place) => number - 1 - place);
    if (error === COLD) overlap(following, (each) => history.segment(each));
    throw error;
  }
}

/** Returns a match with its deferred previous value. If that is cold, those of the next matches are loaded too. */
function completed(matches: readonly Match[], place: number, reader: PreviousReader): PastChange {
  const { change, ordinal } = matches[place] as Match;
  try {
    return ordinal < 0 ? change : withPrevious(change, reader.get(ordinal));
  } catch (error) {
    const following = matches.slice(place + 1, place + 1 + READ_AHEAD);
    if (error === COLD) overlap(following, (each) => each.ordinal >= 0 && reader.get(each.ordinal));
    throw error;
  }
}

function withPrevious(change: PastChange, found: Previous): PastChange {
  if (found === undefined) return change;
  const { details } = change;
  if (found === 'absent') return { ...change, details: details && { ...details, wasAbsent: true } };
  const previous = { version: found.version, value: copyBytes(found.value) };
  const lifetime = { previousExpiry: pastExpiryOf(found), previousDeadlineMs: found.deadlineMs };
  return { ...change, previous, details: details && { ...details, ...lifetime } };
}

/**
 * Returns the segment's matching changes before the position. With a version, it also returns the changes whose
 * deferred previous value may have that version.
 */
function matchesBefore(
  { segment, offset }: HistoryPosition,
  bytes: Uint8Array,
  history: HistoryView,
  { key: start, end, sinceWallMs, version, isDetailed, heir }: HistoryQuery,
): Match[] {
  const range = { start, end };
  const matches: Match[] = [];
  const defers = history.defersIn(segment);
  for (const change = new SegmentCursor(bytes); change.next() && change.start < offset;) {
    const ordinal = defers ? change.ordinal : -1;
    if (version !== undefined && change.revision !== version) {
      const mayReplace = ordinal < 0 ? change.previousVersion === version : change.revision > version;
      if (!mayReplace) continue;
    }
    if (change.wallMs < sinceWallMs || !change.isIn(range) || history.isPending(change.revision)) continue;
    if (!history.belongsTo(change, heir)) continue;
    if (!history.isPurged(change)) matches.push({ change: change.decode(segment, isDetailed), ordinal });
    else if (isDetailed && version === undefined && !isEntryKey(change.key))
      matches.push({ change: traceOf(change, segment), ordinal: -1 });
  }
  return matches;
}

/**
 * A purged change without its values. Without this trace, the revert of a prefix would take a later change for the
 * first one after its moment.
 */
function traceOf(change: SegmentCursor, segment: number): PastChange {
  const details = { ...change.details, isPurged: true } as const;
  const decoded = change.decode(segment);
  return { ...decoded, value: decoded.value && new Uint8Array(), previous: undefined, details };
}
