/** The query for a page of a group's keys in order, and the encoding of pages. */
import type { Reader, Writer } from '../codec.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import { rangeProblem, rangeScope } from './definitions.ts';
import { anyBytes, readKind, readOptionalBytes, writeOptionalBytes } from './fields.ts';
import type { OrderedRecords, PageEntry } from './records.ts';

/** A page of the group's keys from `key` on, which may be empty, up to `end`; `reverse`: from there back to `key`. */
export interface ScanQuery {
  readonly type: 'scan';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  readonly reverse: boolean;
  readonly detail: ScanDetail;
  /** How many keys the page has at most; never more than {@link PAGE_KEYS_MAX}. */
  readonly keysMax: number;
}

/** What a page tells of its keys: everything, their names and versions, or how many they are. */
const scanDetails = ['values', 'keys', 'count'] as const;
export type ScanDetail = (typeof scanDetails)[number];

export const PAGE_KEYS_MAX = 1000;
/** A page ends with the entry that takes it to this size. */
export const PAGE_BYTES_MAX = 64 * 1024;
/** Values are read to be counted, too: a page ends where that would hold others up. */
export const PAGE_BYTES_READ_MAX = 1024 * 1024;

/** Asked only to hear how far a member has come. */
export const ANY_PAGE: ScanQuery = {
  type: 'scan',
  key: new Uint8Array(),
  end: undefined,
  reverse: false,
  detail: 'keys',
  keysMax: 1,
};

export interface Page {
  readonly entries: readonly PageEntry[];
  /** How many keys it is about: also where only that was asked for. */
  readonly count: number;
  /** Where the next page begins, or ends if it goes backwards; undefined: there is none. Even an empty page may have a next one. */
  readonly next: Uint8Array | undefined;
}

export const scanQuery: Definition<ScanQuery> = {
  tag: 1,
  clusterVersion: 1,
  displayName: 'scan',
  scope: rangeScope,
  isGroupAddressed: true,
  write: (writer, { end, reverse, detail, keysMax }) => {
    writeOptionalBytes(writer, end);
    writer.bool(reverse).u8(scanDetails.indexOf(detail)).uint(keysMax);
  },
  read: (reader, key) => ({
    type: 'scan',
    key,
    end: readOptionalBytes(reader),
    reverse: reader.bool(),
    detail: readKind(reader, scanDetails),
    keysMax: reader.uint(),
  }),
  problem: rangeProblem,
};

export const pageAnswer: AnswerDefinition<{ readonly type: 'page' } & Page> = {
  write: writePage,
  read: (reader) => ({ type: 'page', ...readPage(reader) }),
  payloadBytes: ({ entries }) => entries.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0),
};

export function writePage(writer: Writer, { entries, count, next }: Page): void {
  writer.uint(count);
  writeOptionalBytes(writer, next);
  writer.list(entries, (w, { key, version, value }) => {
    w.bytes(key).uint(version);
    writeOptionalBytes(w, value);
  });
}

export function readPage(reader: Reader): Page {
  const count = reader.uint();
  const next = readOptionalBytes(reader);
  const entries = reader.list(PAGE_KEYS_MAX, (r) => ({
    key: r.bytes(anyBytes),
    version: r.uint(),
    value: readOptionalBytes(r),
  }));
  return { entries, count, next };
}

export function pageOf(records: OrderedRecords, { key: start, end, reverse, detail, keysMax }: ScanQuery): Page {
  const limit = Math.min(keysMax, PAGE_KEYS_MAX);
  const entries: PageEntry[] = [];
  let count = 0;
  let bytes = 0;
  let bytesRead = 0;
  let last = start;
  let pausedAt: Uint8Array | undefined;
  for (const { key, version, value } of records.inOrder({ start, end }, reverse, (next) => (pausedAt = next))) {
    // The last key of this page is where one before it ends; the first one that is left is where one behind it begins.
    const isFull = count >= limit || bytes >= PAGE_BYTES_MAX || bytesRead >= PAGE_BYTES_READ_MAX;
    if (isFull) return { entries, count, next: reverse ? last : key };
    count += 1;
    bytesRead += value.length;
    last = key;
    if (detail === 'count') continue;
    entries.push({ key, version, value: detail === 'values' ? value : undefined });
    bytes += key.length + (detail === 'values' ? value.length : 0);
  }
  return { entries, count, next: pausedAt };
}
