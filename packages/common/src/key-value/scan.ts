/** The query for a page of a group's keys in order, and the encoding of pages. */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import { rangeProblem, rangeScope } from './definitions.ts';
import { anyBytes, readKind, readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';
import type { OrderedRecords, PageEntry } from '../keys/records.ts';
import type { Paged } from './page-run.ts';

/** Asks for a page of the group's keys in [key, end), in descending order if `reverse`. `key` may be empty. */
export interface ScanQuery extends Paged {
  readonly type: 'scan';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
  readonly reverse: boolean;
  readonly detail: ScanDetail;
  /** The most keys that the page may have. It never has more than {@link PAGE_KEYS_MAX}. */
  readonly keysMax: number;
}

/**
 * What a page returns: keys with versions and values, keys with versions, only the number of keys, or that number with
 * a summary of their TTLs.
 */
const scanDetails = ['values', 'keys', 'count', 'ttl-count'] as const;
export type ScanDetail = (typeof scanDetails)[number];

export const PAGE_KEYS_MAX = 1000;
/** A page ends with the entry that takes it to this size. */
export const PAGE_BYTES_MAX = 64 * 1024;
/** The bytes after which a page ends, so that it does not delay other requests. Even a count reads the values. */
export const PAGE_BYTES_READ_MAX = 1024 * 1024;

/** A scan of at most one key, for requests that only need a member's revision, and as a template for other scans. */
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
  /** The number of keys that the page covers. It is also set if the query asked only for the count. */
  readonly count: number;
  /**
   * The start of the next page, or its end in a reverse scan. Undefined on the last page. Even an empty page may have a
   * successor.
   */
  readonly next: Uint8Array | undefined;
  /**
   * Only for `ttl-count`, outside a snapshot: the number of keys with a TTL or lease, and their mean remaining time.
   *
   * @internal
   */
  readonly ttls?: { readonly count: number; readonly meanMs: number };
}

export const scanQuery: Definition<ScanQuery> = {
  tag: 1,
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
    // A reverse scan continues below this page's last key. A forward scan continues at the first key that was left out.
    const isFull = count >= limit || bytes >= PAGE_BYTES_MAX || bytesRead >= PAGE_BYTES_READ_MAX;
    if (isFull) return { entries, count, next: reverse ? last : key };
    count += 1;
    bytesRead += value.length;
    last = key;
    if (detail === 'count' || detail === 'ttl-count') continue;
    entries.push({ key, version, value: detail === 'values' ? value : undefined });
    bytes += key.length + (detail === 'values' ? value.length : 0);
  }
  return { entries, count, next: pausedAt };
}
