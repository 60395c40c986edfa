/** Answers the query for a page of a group's history, by reading its segments from the newest to the oldest. Stateless. */
import { PAGE_BYTES_MAX, PAGE_BYTES_READ_MAX } from '@kvorum/common';
import type { HistoryAnswer, HistoryPosition, HistoryQuery, PastChange } from '@kvorum/common/internal';
import { pastChangeBytes } from '@kvorum/common/internal';
import { COLD, overlap } from '../../storage/cold-read.ts';
import type { HistoryTable } from '../history/history-table.ts';
import { SegmentCursor } from '../history/segment.ts';

/** An offset past every change of a segment. */
const END = 2 ** 31;
/** Small segments cost a lookup each. */
const SEGMENTS_PER_PAGE_MAX = 128;
/** After a cold segment, this many further ones are loaded in parallel. */
const READ_AHEAD = 16;

/** Throws `COLD`. */
export function historyPage(history: HistoryTable, query: HistoryQuery): HistoryAnswer {
  const page = changesPage(history, query);
  return query.isDetailed ? { ...page, reach: history.reachOf({ start: query.key, end: query.end }) } : page;
}

function changesPage(history: HistoryTable, query: HistoryQuery): HistoryAnswer {
  const { openNumber, spans } = history;
  const oldest = spans.find(({ wallMsMax }) => wallMsMax >= query.sinceWallMs)?.first ?? Infinity;
  const { before } = query;
  let position = before !== undefined && before.segment <= openNumber ? before : { segment: openNumber, offset: END };
  const lowest = Math.max(oldest, position.segment - SEGMENTS_PER_PAGE_MAX);
  const changes: PastChange[] = [];
  let [readBytes, pageBytes] = [0, 0];
  while (position.segment >= lowest && readBytes < PAGE_BYTES_READ_MAX) {
    const bytes = segmentBytes(history, position.segment);
    readBytes += bytes.length;
    for (const change of matchesBefore(position, bytes, history, query).reverse()) {
      changes.push(change);
      pageBytes += pastChangeBytes(change);
      if (changes.length === query.changesMax || pageBytes >= PAGE_BYTES_MAX)
        return { type: 'history', changes, next: change.position };
    }
    position = { segment: position.segment - 1, offset: END };
  }
  return { type: 'history', changes, next: position.segment >= oldest ? position : undefined };
}

function segmentBytes(history: HistoryTable, number: number): Uint8Array {
  try {
    return history.segment(number)?.bytes ?? new Uint8Array();
  } catch (error) {
    const following = Array.from({ length: READ_AHEAD }, (_, place) => number - 1 - place);
    if (error === COLD) overlap(following, (each) => history.segment(each));
    throw error;
  }
}

function matchesBefore(
  { segment, offset }: HistoryPosition,
  bytes: Uint8Array,
  history: HistoryTable,
  { key: start, end, sinceWallMs, version, isDetailed }: HistoryQuery,
): PastChange[] {
  const range = { start, end };
  const matches: PastChange[] = [];
  for (const change = new SegmentCursor(bytes); change.next() && change.start < offset;) {
    if (version !== undefined && change.revision !== version && change.previousVersion !== version) continue;
    if (change.wallMs < sinceWallMs || !change.isIn(range) || history.isPending(change.revision)) continue;
    if (!history.isPurged(change)) matches.push(change.decode(segment, isDetailed));
    else if (isDetailed && version === undefined) matches.push(traceOf(change, segment));
  }
  return matches;
}

/** Without a trace of a purged change, the revert of a prefix would take a later change for the first one after its moment. */
function traceOf(change: SegmentCursor, segment: number): PastChange {
  const details = { ...change.details, isPurged: true } as const;
  const decoded = change.decode(segment);
  return { ...decoded, value: decoded.value && new Uint8Array(), previous: undefined, details };
}
