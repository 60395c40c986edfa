/**
 * The queries for the marks, entries and registrations of indexes. They work at every
 * consistency level and on a cluster snapshot. An answer's `state` is undefined if the index is not registered in the
 * group, and is read at the same revision as the rest of the answer.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import {
  anyBytes,
  readKind,
  readOptionalBytes,
  readOptionalUint,
  writeOptionalBytes,
  writeOptionalUint,
} from '../encoding/fields.ts';
import { isEntryOf } from '../keys/index-keys.ts';
import type { Version, Versioned } from '../keys/records.ts';
import { readFound, writeFound } from '../keys/records.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import { badRequest, integerProblem, keyValueProblem, rangeProblem } from './definitions.ts';
import type { IndexState } from './index-registration.ts';
import {
  indexFeature,
  markerProblem,
  numberProblem,
  readIndexState,
  scopeOfIndex,
  writeIndexState,
} from './index-registration.ts';
import { PAGE_KEYS_MAX } from './scan.ts';

/**
 * Says that the entries of a record may be wrong. A group has one mark per index, changed key and record. A mark that
 * is set again gets a new sequence number.
 *
 * @internal
 */
export interface IndexMark {
  /** Orders the marks of one registration. It is no revision. */
  readonly sequence: number;
  /** The record's whole stored key. */
  readonly record: Uint8Array;
  /** The key whose change has left the mark, and whose group has it: the record, or an entry that named it. */
  readonly changedKey: Uint8Array;
}

/**
 * Asks a group for its marks above a sequence number, in order. `key` is the marker. The query never waits: a
 * transaction across groups leaves its marks when it prepares, and the read of a marked record waits for its lock.
 *
 * @internal
 */
export interface IndexMarksQuery {
  readonly type: 'index-marks';
  readonly key: Uint8Array;
  readonly after: number;
}

/** @internal */
export interface IndexMarksAnswer {
  readonly type: 'index-marks';
  readonly state: IndexState | undefined;
  readonly marks: readonly IndexMark[];
  /** The `after` of the next page. If it is undefined, the answer reaches `state.newestMark`. A page may be empty. */
  readonly next: number | undefined;
}

const entryDetails = ['holders', 'records', 'listed'] as const;
/** What an answer adds to each entry: nothing, `record` or `isListed`. In a range, `records` adds both. @internal */
export type IndexEntryDetail = (typeof entryDetails)[number];

/** Asks for the entry `key`. The answer is `index-entries`, with one entry at most. @internal */
export interface IndexEntryQuery {
  readonly type: 'index-entry';
  readonly key: Uint8Array;
  readonly marker: Uint8Array;
  readonly detail: IndexEntryDetail;
  /** Also asks for the group's marks above this sequence number. */
  readonly marksAfter?: number | undefined;
}

/** Asks a group for a page of its entries in [key, end), as a scan does. Other keys are left out. @internal */
export interface IndexEntriesQuery {
  readonly type: 'index-entries';
  readonly key: Uint8Array;
  readonly end: Uint8Array;
  readonly marker: Uint8Array;
  readonly detail: IndexEntryDetail;
  readonly reverse: boolean;
  readonly keysMax: number;
  /** Also asks for the group's marks above this sequence number. */
  readonly marksAfter?: number | undefined;
}

/** An entry whose TTL has run out is returned until its expiry has marked the record. @internal */
export interface IndexEntry {
  readonly key: Uint8Array;
  readonly version: Version;
  /** The entry's value: the record's key without the bucket's prefix. */
  readonly holder: Uint8Array;
  /** The record, if this group has it. A page of a range may also leave out large records. */
  readonly record: Versioned | undefined;
  /**
   * True only if this group has the record, which lists the entry and has no mark of its own. With the detail `records`
   * it is a hint: in an index without marks and orphans, it is also true for an entry that a full list has left out.
   */
  readonly isListed: boolean;
}

/** @internal */
export interface IndexEntriesAnswer {
  readonly type: 'index-entries';
  readonly state: IndexState | undefined;
  readonly entries: readonly IndexEntry[];
  /** As in the page of a scan. */
  readonly next: Uint8Array | undefined;
  /** All marks above `marksAfter`. Undefined if they exceed a page, if none were asked for, or without a `state`. */
  readonly marks: readonly IndexMark[] | undefined;
}

/** Asks a group for a page of its registrations whose markers are at least `key`, which may be empty. @internal */
export interface IndexListQuery {
  readonly type: 'index-list';
  readonly key: Uint8Array;
}

/** @internal */
export interface ListedIndex {
  readonly marker: Uint8Array;
  readonly marks: number;
  readonly orphans: number;
}

/** @internal */
export interface IndexListAnswer {
  readonly type: 'index-list';
  readonly indexes: readonly ListedIndex[];
  /** The `key` of the next page; undefined on the last. */
  readonly next: Uint8Array | undefined;
}

/** @internal */
export type IndexQuery = IndexMarksQuery | IndexEntryQuery | IndexEntriesQuery | IndexListQuery;
/** @internal */
export type IndexAnswer = IndexMarksAnswer | IndexEntriesAnswer | IndexListAnswer;

export const indexQueries: { readonly [Each in IndexQuery as Each['type']]: Definition<Each> } = {
  'index-marks': {
    ...indexFeature,
    tag: 10,
    metricLabel: 'scan',
    scope: ({ key }) => scopeOfIndex(key),
    isGroupAddressed: true,
    write: (writer, { after }) => void writer.uint(after),
    read: (reader, key) => ({ type: 'index-marks', key, after: reader.uint() }),
    problem: ({ key, after }, limits) => markerProblem(key, limits) ?? numberProblem('the number of a mark', after),
  },
  'index-entry': {
    ...indexFeature,
    tag: 11,
    metricLabel: 'get',
    scope: ({ marker }) => scopeOfIndex(marker),
    write: (writer, { marker, detail, marksAfter }) =>
      writeOptionalUint(writer.bytes(marker).u8(entryDetails.indexOf(detail)), marksAfter),
    read: (reader, key) => ({
      type: 'index-entry',
      key,
      marker: reader.bytes(anyBytes),
      detail: readKind(reader, entryDetails),
      marksAfter: readOptionalUint(reader),
    }),
    problem: ({ key, marker, marksAfter = 0 }, limits) =>
      markerProblem(marker, limits) ??
      numberProblem('the number of a mark', marksAfter) ??
      (isEntryOf(marker, key) ? keyValueProblem(key, 0, limits) : badRequest('the key is not an entry of the index')),
  },
  'index-entries': {
    ...indexFeature,
    tag: 12,
    metricLabel: 'scan',
    scope: ({ marker }) => scopeOfIndex(marker),
    isGroupAddressed: true,
    write: (writer, { end, marker, detail, reverse, keysMax, marksAfter }) => {
      writer.bytes(end).bytes(marker).u8(entryDetails.indexOf(detail)).bool(reverse).uint(keysMax);
      writeOptionalUint(writer, marksAfter);
    },
    read: (reader, key) => ({
      type: 'index-entries',
      key,
      end: reader.bytes(anyBytes),
      marker: reader.bytes(anyBytes),
      detail: readKind(reader, entryDetails),
      reverse: reader.bool(),
      keysMax: reader.uint(),
      marksAfter: readOptionalUint(reader),
    }),
    problem: (query, limits) =>
      markerProblem(query.marker, limits) ??
      rangeProblem(query, limits) ??
      numberProblem('the number of a mark', query.marksAfter ?? 0) ??
      integerProblem('the size of a page', query.keysMax, 1, Number.MAX_SAFE_INTEGER) ??
      ([query.key, query.end].every((bound) => query.marker.every((byte, at) => bound[at] === byte))
        ? undefined
        : badRequest('both bounds of the range must begin with the marker of the index')),
  },
  'index-list': {
    ...indexFeature,
    tag: 13,
    metricLabel: 'scan',
    scope: 'group',
    isGroupAddressed: true,
    write: () => undefined,
    read: (_, key) => ({ type: 'index-list', key }),
    problem: ({ key }, limits) => rangeProblem({ key, end: undefined }, limits),
  },
};

/** @internal */
export function isIndexQuery(query: { readonly type: string }): query is IndexQuery {
  return query.type in indexQueries;
}

export const indexAnswers: { readonly [Each in IndexAnswer as Each['type']]: AnswerDefinition<Each> } = {
  'index-marks': {
    write: (writer, { state, marks, next }) => {
      writeIndexState(writer, state);
      writeOptionalUint(writer.list(marks, writeMark), next);
    },
    read: (reader) => ({
      type: 'index-marks',
      state: readIndexState(reader),
      marks: reader.list(PAGE_KEYS_MAX, readMark),
      next: readOptionalUint(reader),
    }),
    payloadBytes: ({ marks }) => bytesOfMarks(marks),
  },
  'index-entries': {
    write: (writer, { state, entries, next, marks }) => {
      writeIndexState(writer, state);
      writeOptionalBytes(writer.list(entries, writeEntry), next);
      writer.bool(marks !== undefined);
      if (marks !== undefined) writer.list(marks, writeMark);
    },
    read: (reader) => ({
      type: 'index-entries',
      state: readIndexState(reader),
      entries: reader.list(PAGE_KEYS_MAX, readEntry),
      next: readOptionalBytes(reader),
      marks: reader.bool() ? reader.list(PAGE_KEYS_MAX, readMark) : undefined,
    }),
    payloadBytes: ({ entries, marks = [] }) =>
      entries.reduce((sum, entry) => sum + indexEntryBytes(entry), bytesOfMarks(marks)),
  },
  'index-list': {
    write: (writer, { indexes, next }) => {
      writer.list(indexes, (w, { marker, marks, orphans }) => w.bytes(marker).uint(marks).uint(orphans));
      writeOptionalBytes(writer, next);
    },
    read: (reader) => ({
      type: 'index-list',
      indexes: reader.list(PAGE_KEYS_MAX, (r) => ({ marker: r.bytes(anyBytes), marks: r.uint(), orphans: r.uint() })),
      next: readOptionalBytes(reader),
    }),
    payloadBytes: ({ indexes }) => indexes.reduce((sum, { marker }) => sum + marker.length, 0),
  },
};

/** @internal */
export function indexEntryBytes({ key, holder, record }: IndexEntry): number {
  return key.length + holder.length + (record?.value.length ?? 0);
}

function bytesOfMarks(marks: readonly IndexMark[]): number {
  return marks.reduce((sum, { record, changedKey }) => sum + record.length + changedKey.length, 0);
}

function writeMark(writer: Writer, { sequence, record, changedKey }: IndexMark): void {
  writer.uint(sequence).bytes(record).bytes(changedKey);
}

function readMark(reader: Reader): IndexMark {
  return { sequence: reader.uint(), record: reader.bytes(anyBytes), changedKey: reader.bytes(anyBytes) };
}

function writeEntry(writer: Writer, { key, version, holder, record, isListed }: IndexEntry): void {
  writeFound(writer.bytes(key).uint(version).bytes(holder).bool(isListed), record);
}

function readEntry(reader: Reader): IndexEntry {
  return {
    key: reader.bytes(anyBytes),
    version: reader.uint(),
    holder: reader.bytes(anyBytes),
    isListed: reader.bool(),
    record: readFound(reader),
  };
}
