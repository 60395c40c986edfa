/** The calls to /v1 that list and revert a key's changes. Stateless. */
import { statusOf } from '../api-errors.ts';
import { getJson } from '../api.ts';
import type { Bytes } from '../keys/bytes.ts';
import { percentEncode } from '../keys/bytes.ts';
import { bytesOf, TIMEOUT_MS } from '../keys/listing-api.ts';
import { keyPath } from '../keys/key-path.ts';
import { sendIfAt } from '../keys/key-writes.ts';

const PAGE_CHANGES = 10;

export interface KeyVersion {
  readonly version: number;
  /** Undefined for a deletion or an expiry, and empty for a large Redis value. */
  readonly value: Bytes | undefined;
  readonly isLargeRedisValue?: true;
}

export interface Change extends KeyVersion {
  readonly type: 'put' | 'delete' | 'expired';
  readonly time: string;
  readonly author: string | undefined;
  /** What the change replaced, if the cluster has kept it. */
  readonly previous: KeyVersion | undefined;
  readonly previousMissing?: boolean | undefined;
}

export interface ChangePage {
  /** Newest first. */
  readonly changes: readonly Change[];
  /** Names the page of older changes, if there is one. */
  readonly next: string | undefined;
}

export interface Reverted {
  /** Present if the history cannot restore the version's TTL. */
  readonly deadlineUnknown?: true;
}

interface ListedVersion {
  readonly version: number;
  readonly value?: string;
  readonly valueBase64?: string;
  readonly largeRedisValue?: boolean;
}

interface Listing {
  readonly entries: readonly (ListedVersion &
    Pick<Change, 'type' | 'time' | 'author' | 'previousMissing'> & { readonly previous?: ListedVersion })[];
  readonly next?: string;
}

export async function listChanges(key: Bytes, page: string | undefined, signal: AbortSignal): Promise<ChangePage> {
  const query = `key=${percentEncode(key)}&limit=${PAGE_CHANGES}`;
  const path = `/v1/history?${query}${page === undefined ? '' : `&page=${encodeURIComponent(page)}`}`;
  const { entries, next } = await getJson<Listing>(path, TIMEOUT_MS, signal);
  const changes = entries.map(({ type, time, author, previous, previousMissing, ...listed }) => ({
    ...versionOf(listed),
    type,
    time,
    author,
    previousMissing,
    previous: previous && versionOf(previous),
  }));
  return { changes, next };
}

/**
 * Writes `version` again, provided that the key is still as `newest` left it.
 *
 * @returns undefined if the key has changed since, and so nothing was written.
 */
export async function revertKey(
  key: Bytes,
  version: number,
  newest: KeyVersion,
  restoreTtl: boolean,
  signal: AbortSignal,
): Promise<Reverted | undefined> {
  try {
    const path = `/v1/revert/${await keyPath(key)}?version=${version}${restoreTtl ? '&restoreTtl=true' : ''}`;
    const response = await sendIfAt(newest.value && String(newest.version), path, { method: 'POST' }, signal);
    return (await response.json()) as Reverted;
  } catch (error) {
    if (statusOf(error) === 409 || statusOf(error) === 412) return undefined;
    throw error;
  }
}

function versionOf({ version, value, valueBase64, largeRedisValue }: ListedVersion): KeyVersion {
  if (largeRedisValue === true) return { version, value: bytesOf(''), isLargeRedisValue: true };
  return { version, value: (value ?? valueBase64) === undefined ? undefined : bytesOf(value, valueBase64) };
}
