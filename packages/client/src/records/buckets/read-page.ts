/**
 * Implements `page()` on top of a scan. Stateless.
 *
 * A page's cursor is the position of the last record that it has examined, sealed with AES-256-GCM. It has the letter
 * `p`, and then in base64url the nonce, the tag, and the encrypted position. The key is the SHA-256 of the cluster's id
 * and the query, so all clients of a cluster can read it without a setting, and no other query can. The filter is no
 * part of the query. A cursor grants nothing: the scan applies its range whatever the position is.
 */
import { createCipheriv, createDecipheriv, hash, randomBytes } from 'node:crypto';
import { defaultLimits, KvorumError } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { checkFlag, checkInteger } from '../../calls/options/arguments.ts';
import type { Batch } from '../../keys/reads/batch.ts';
import type { BucketFormat } from './bucket-format.ts';
import type { BucketResult, FilterOptions, PageOptions, RecordPage } from './buckets.ts';
import { recordFilter } from './record-filter.ts';
import type { Examined } from './select-records.ts';

const DEFAULT_LIMIT = 100;
const DEFAULT_MAX_EXAMINED = 1000;
/** No position in an index begins with it, so an index's `scan` refuses the cursor of a page. */
const CURSOR_START = 'p';
const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** No position is longer than a key. */
const CURSOR_LENGTH_MAX =
  CURSOR_START.length + Math.ceil(((NONCE_BYTES + TAG_BYTES + defaultLimits.keyBytesMax) * 4) / 3);

export interface PagedScan<Output, Item> {
  readonly format: BucketFormat<Output>;
  /** The bucket or index, for messages. */
  readonly title: string;
  /** What identifies the stored range. */
  readonly query: readonly unknown[];
  /** Reads the records that follow the position `after`, like `ReadRecords`. */
  read(after: Uint8Array | undefined, likelyRecords: number): AsyncIterable<Batch<Item>>;
  /** Whether a scan can resume after this record. It must be true for a valid one. */
  hasPosition(item: Item): boolean;
  positionOf(item: Item): Uint8Array;
}

export async function readPage<Output, Item extends Examined<Output>>(
  context: ClientContext,
  paged: PagedScan<Output, Item>,
  options: PageOptions & FilterOptions<Output> & CallOptions,
): Promise<RecordPage<Output>> {
  const accepts = recordFilter(paged.format, options);
  const limit = checkInteger('limit', options.limit ?? DEFAULT_LIMIT, 1, Number.MAX_SAFE_INTEGER - 1);
  const isFiltered = options.filter !== undefined;
  const maxExamined = checkMaxExamined(
    options.maxExamined ?? (isFiltered ? Math.max(DEFAULT_MAX_EXAMINED, limit) : Infinity),
  );
  const reverse = checkFlag('reverse', options.reverse) === true;
  const { clusterId } = context.core.layout ?? (await context.ready(options));
  const key = hash('sha256', JSON.stringify([clusterId, reverse, ...paged.query]), 'buffer');
  const cursor = options.cursor ?? undefined;
  const after = cursor === undefined ? undefined : unseal(key, cursor, paged.title);
  // One more record than the page takes or examines proves that there is another page.
  const likelyRecords = (isFiltered ? maxExamined : Math.min(limit, maxExamined)) + 1;
  const records: BucketResult<Output>[] = [];
  const endingAt = (item: Item): RecordPage<Output> => ({ records, cursor: seal(key, paged.positionOf(item)) });
  let examined = 0;
  let last: Item | undefined;
  for await (const { items } of paged.read(after, likelyRecords))
    for (const item of items) {
      if (examined >= maxExamined && last !== undefined) return endingAt(last);
      examined += 1;
      const { record } = item;
      if (accepts(record)) {
        if (records.length === limit) return endingAt(last as Item);
        records.push(record);
      }
      if (paged.hasPosition(item)) last = item;
    }
  return { records, cursor: undefined };
}

export function badCursor(title: string, cause: string): KvorumError {
  return new KvorumError('bad-cursor', `the cursor does not fit ${title}: ${cause}; start again without a cursor`);
}

function checkMaxExamined(maxExamined: unknown): number {
  return maxExamined === Infinity ? maxExamined : checkInteger('maxExamined', maxExamined, 1, Number.MAX_SAFE_INTEGER);
}

function seal(key: Uint8Array, position: Uint8Array): string {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce);
  const encrypted = Buffer.concat([cipher.update(position), cipher.final()]);
  return CURSOR_START + Buffer.concat([nonce, cipher.getAuthTag(), encrypted]).toString('base64url');
}

function unseal(key: Uint8Array, cursor: unknown, title: string): Uint8Array {
  const isShort = typeof cursor === 'string' && cursor.length <= CURSOR_LENGTH_MAX;
  const bytes = Buffer.from(isShort ? cursor.slice(CURSOR_START.length) : '', 'base64url');
  // The decoder skips what is not base64url.
  if (bytes.length < NONCE_BYTES + TAG_BYTES || CURSOR_START + bytes.toString('base64url') !== cursor)
    throw badCursor(title, 'it is not the cursor of a page');
  const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES));
  decipher.setAuthTag(bytes.subarray(NONCE_BYTES, NONCE_BYTES + TAG_BYTES));
  try {
    return Buffer.concat([decipher.update(bytes.subarray(NONCE_BYTES + TAG_BYTES)), decipher.final()]);
  } catch {
    throw badCursor(title, 'it has been altered, or comes from another bucket, index, range, direction or cluster');
  }
}
