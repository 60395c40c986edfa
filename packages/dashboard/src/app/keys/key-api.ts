/** The key browser's calls to /v1. Stateless. */
import type { RedisValueView } from '../../view/keys-view.ts';
import { statusOf } from '../api-errors.ts';
import { getJson, parameter, request } from '../api.ts';
import type { Bytes } from './bytes.ts';
import { percentEncode } from './bytes.ts';
import type { Index } from './index-api.ts';
import { isMarker, isRoot, readIndex, readRoot, ROOT_END } from './index-api.ts';
import { keyPath } from './key-path.ts';
import type { ListedEntry } from './listing-api.ts';
import { bytesOf, findEntry, list, TIMEOUT_MS } from './listing-api.ts';
import { FIRST_MEMBER, isRedisValue, readRedisValue } from './redis-api.ts';

export { bytesOf, TIMEOUT_MS };

const PAGE_KEYS = 10;
const USAGE_ENTRIES = 20;
/** The status with which the register protocols, which have no TTLs or leases, refuse them. */
export const UNSUPPORTED = 501;

/** Both fields are absent if the key does not expire. */
export interface Expiry {
  /** By `performance.now()`, so that the browser's clock need not agree with the cluster's. */
  readonly endsAtMs?: number | undefined;
  readonly lease?: string | undefined;
}

export interface Stored {
  /** Empty for a large Redis value. */
  readonly value: Bytes;
  readonly isLargeRedisValue?: boolean | undefined;
  readonly version: string;
  /** Undefined if it could not be read. */
  readonly expiry: Expiry | undefined;
}

export interface Entry extends Stored {
  readonly key: Bytes;
  /** The type and size of a Redis value, if they could be read. */
  readonly redis?: RedisValueView | undefined;
}

export interface KeyQuery {
  readonly prefix: Bytes;
  /** Empty for a listing without folders. */
  readonly separator: string;
  readonly pageName: string | undefined;
  /** The root of the indexes that belong to the prefix as a bucket, if the page is to show them. */
  readonly ownRoot: Bytes | undefined;
}

export interface KeyPage {
  readonly indexes: readonly Index[];
  /** The prefix of each folder, including the final separator. */
  readonly folders: readonly Bytes[];
  /** The length of the part that all keys and folders share: the listing's prefix, up to its last separator. */
  readonly parentLength: number;
  readonly entries: readonly Entry[];
  /** Names the following page, if there is one. */
  readonly next: string | undefined;
}

export interface Usage {
  readonly keys: number;
  readonly bytes: number;
}

export interface UsageReport extends Usage {
  readonly entries: readonly (Usage & { name?: string; nameBase64?: string; database: number })[];
  readonly others: Usage & { readonly entries: number };
  readonly isEstimate: boolean;
}

export async function listKeys(query: KeyQuery, signal: AbortSignal): Promise<KeyPage> {
  const { prefix, separator, pageName, ownRoot } = query;
  // A listing without folders still skips the entries of indexes.
  const parameters = `&limit=${PAGE_KEYS}${parameter('separator', separator || ROOT_END)}${parameter('page', pageName)}`;
  const [{ entries, folders = [], next }, own] = await Promise.all([
    list(prefix, parameters, signal),
    ownRoot && readRoot(ownRoot, signal),
  ]);
  const contents = await Promise.all(
    folders.map((folder) => readFolder(bytesOf(folder.prefix, folder.prefixBase64), signal)),
  );
  return {
    indexes: [...(own?.indexes ?? []), ...contents.flatMap(({ indexes }) => indexes)],
    folders: contents.flatMap(({ folders }) => folders),
    parentLength: foldersOf(prefix, separator).at(-1)?.length ?? 0,
    entries: await Promise.all(entries.map((entry) => entryOf(entry, signal))),
    next,
  };
}

/** Replaces a folder of index keys with its indexes. */
async function readFolder(folder: Bytes, signal: AbortSignal): Promise<Pick<KeyPage, 'indexes' | 'folders'>> {
  if (isMarker(folder)) return { indexes: [await readIndex(folder, signal)], folders: [] };
  if (!isRoot(folder)) return { indexes: [], folders: [folder] };
  const { indexes, hasMore } = await readRoot(folder, signal);
  return { indexes, folders: hasMore ? [folder] : [] };
}

/** Returns `undefined` if the key is absent. */
export async function readEntry(key: Bytes, signal: AbortSignal): Promise<Entry | undefined> {
  const listed = await findEntry(key, signal);
  return listed && entryOf(listed, signal);
}

async function entryOf(listed: ListedEntry, signal: AbortSignal): Promise<Entry> {
  const key = bytesOf(listed.key, listed.keyBase64);
  const stored = { value: bytesOf(listed.value, listed.valueBase64), isLargeRedisValue: listed.largeRedisValue };
  const [expiry, redis] = await Promise.all([
    readExpiry(key),
    isRedisValue(stored) ? readRedisValue(key, FIRST_MEMBER, 0, signal).catch(() => undefined) : undefined,
  ]);
  return { ...stored, key, version: String(listed.version), expiry, redis };
}

/** The end of the folder that holds a bucket's indexes, and of the folder of each index in it. */
const INDEX_FOLDER = /#index#(?:[^,/]*,)?$/;

/** Returns the folders that lead to `prefix`, outermost first. Each character of `separators` is one, in ASCII. */
export function foldersOf(prefix: Bytes, separators: string): Bytes[] {
  if (separators === '') return [];
  const text = Array.from(prefix, (byte) => String.fromCharCode(byte)).join('');
  return Array.from(text).flatMap((character, at) =>
    separators.includes(character) || INDEX_FOLDER.test(text.slice(0, at + 1)) ? [prefix.subarray(0, at + 1)] : [],
  );
}

/** Returns `undefined` if the count takes longer than `seconds`. */
export async function countKeys(prefix: Bytes, seconds: number, signal: AbortSignal): Promise<number | undefined> {
  const path = `/v1/count?prefix=${percentEncode(prefix)}&indexKeys=false&timeout=${seconds}s`;
  try {
    return (await getJson<{ count: number }>(path, TIMEOUT_MS, signal)).count;
  } catch (error) {
    if (statusOf(error) === 503) return undefined;
    throw error;
  }
}

/** Fetches the usage under a prefix. It has no timeout, because its time grows with the number of keys. */
export async function readUsage(prefix: Bytes, separators: string, signal: AbortSignal): Promise<UsageReport> {
  const query = Array.from(separators, (each) => parameter('separator', each)).join('');
  const response = await request(`/v1/du?prefix=${percentEncode(prefix)}&limit=${USAGE_ENTRIES}${query}`, { signal });
  return (await response.json()) as UsageReport;
}

async function readExpiry(key: Bytes): Promise<Expiry | undefined> {
  try {
    const response = await send(`/v1/ttl/${await keyPath(key)}?timeout=3s`, {});
    const { expiresInMs, lease } = (await response.json()) as { expiresInMs?: number; lease?: string };
    return { endsAtMs: expiresInMs === undefined ? undefined : performance.now() + expiresInMs, lease };
  } catch (error) {
    return statusOf(error) === UNSUPPORTED ? {} : undefined;
  }
}

export function send(path: string, init: RequestInit): Promise<Response> {
  return request(path, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) });
}
