/**
 * Implements `page()` on top of a scan. Stateless.
 *
 * A page's cursor is the position of its last record, sealed with AES-256-GCM. It has the letter `p`, and then in
 * base64url the nonce, the tag, and the encrypted position. The key is the SHA-256 of the cluster's id and the query,
 * so all clients of a cluster can read it without a setting, and no other query can. A cursor grants nothing: the scan
 * applies its range whatever the position is.
 */
import { createCipheriv, createDecipheriv, hash, randomBytes } from 'node:crypto';
import type { KvorumError } from '@kvorum/common';
import { defaultLimits } from '@kvorum/common';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { badRequest, checkFlag, checkInteger } from '../../calls/options/arguments.ts';
import type { BucketResult, PageOptions, RecordPage } from './buckets.ts';

const DEFAULT_LIMIT = 100;
/** No position in an index begins with it, so an index's `scan` refuses the cursor of a page. */
const CURSOR_START = 'p';
const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
/** No position is longer than a key. */
const CURSOR_LENGTH_MAX =
  CURSOR_START.length + Math.ceil(((NONCE_BYTES + TAG_BYTES + defaultLimits.keyBytesMax) * 4) / 3);

export interface PagedScan<Item> {
  /** The bucket or index, for messages. */
  readonly title: string;
  /** What identifies the stored range. */
  readonly query: readonly unknown[];
  /** Yields up to `limit` records that follow the position `after`. */
  scan(after: Uint8Array | undefined, limit: number): AsyncIterable<Item>;
  positionOf(record: Item): Uint8Array;
}

export async function readPage<Output, Item extends BucketResult<Output>>(
  context: ClientContext,
  paged: PagedScan<Item>,
  options: PageOptions & CallOptions,
): Promise<RecordPage<Output>> {
  const limit = checkInteger('limit', options.limit ?? DEFAULT_LIMIT, 1, Number.MAX_SAFE_INTEGER - 1);
  const reverse = checkFlag('reverse', options.reverse) === true;
  const { clusterId } = context.core.layout ?? (await context.ready(options));
  const key = hash('sha256', JSON.stringify([clusterId, reverse, ...paged.query]), 'buffer');
  const cursor = options.cursor ?? undefined;
  let last = cursor === undefined ? undefined : unseal(key, cursor, paged.title);
  const records: BucketResult<Output>[] = [];
  // One more record than the limit proves that there is another page.
  for await (const record of paged.scan(last, limit + 1)) {
    if (records.length === limit) return { records, cursor: seal(key, last as Uint8Array) };
    records.push({ key: record.key, value: record.value, version: record.version, served: record.served });
    last = paged.positionOf(record);
  }
  return { records, cursor: undefined };
}

export function badCursor(title: string, cause: string): KvorumError {
  return badRequest(`the cursor does not fit ${title}: ${cause}; start again without a cursor`);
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
