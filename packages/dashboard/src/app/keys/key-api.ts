/** The key browser's calls to /v1. Stateless. Every write is a compare-and-swap. */
import { statusOf } from '../api-errors.ts';
import { getJson, parameter, request } from '../api.ts';
import type { Bytes } from './bytes.ts';
import { fromBase64, fromText, percentEncode } from './bytes.ts';
import { keyPath } from './key-path.ts';

const PAGE_KEYS = 10;
const USAGE_ENTRIES = 20;
/** Enough to transfer the largest value at 150 kbit/s. The node answers sooner if the cluster is unavailable. */
export const TIMEOUT_MS = 60_000;
/** The status with which the register protocols, which have no TTLs or leases, refuse them. */
const UNSUPPORTED = 501;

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
}

export interface KeyQuery {
  readonly prefix: Bytes;
  /** Empty for a listing without folders. */
  readonly separator: string;
  readonly pageName: string | undefined;
}

export interface KeyPage {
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

interface Listing {
  readonly entries: readonly {
    readonly key?: string;
    readonly keyBase64?: string;
    readonly value?: string;
    readonly valueBase64?: string;
    readonly largeRedisValue?: boolean;
    readonly version: number | string;
  }[];
  readonly folders?: readonly { readonly prefix?: string; readonly prefixBase64?: string }[];
  readonly next?: string;
}

export async function listKeys({ prefix, separator, pageName }: KeyQuery, signal: AbortSignal): Promise<KeyPage> {
  const query = `prefix=${percentEncode(prefix)}&limit=${PAGE_KEYS}&values=true&timeout=3s`;
  const path = `/v1/kv?${query}${parameter('separator', separator)}${parameter('page', pageName)}`;
  const { entries, folders = [], next } = await getJson<Listing>(path, TIMEOUT_MS, signal);
  return {
    folders: folders.map((folder) => bytesOf(folder.prefix, folder.prefixBase64)),
    parentLength: foldersOf(prefix, separator).at(-1)?.length ?? 0,
    entries: await Promise.all(
      entries.map(async (entry) => {
        const key = bytesOf(entry.key, entry.keyBase64);
        const value = bytesOf(entry.value, entry.valueBase64);
        const expiry = await readExpiry(key);
        return { key, value, isLargeRedisValue: entry.largeRedisValue, version: String(entry.version), expiry };
      }),
    ),
    next,
  };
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
  const path = `/v1/count?prefix=${percentEncode(prefix)}&timeout=${seconds}s`;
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

/** Returns `undefined` if the key is absent. */
export async function readKey(key: Bytes): Promise<Stored | undefined> {
  try {
    const response = await send(`/v1/kv/${await keyPath(key)}`, {});
    const version = response.headers.get('etag')?.replace(/\D/g, '') ?? '';
    return { value: new Uint8Array(await response.arrayBuffer()), version, expiry: await readExpiry(key) };
  } catch (error) {
    if (statusOf(error) === 404) return undefined;
    throw error;
  }
}

/**
 * Writes `value`, or deletes the key if there is none, provided that the key is at `version`, or absent if there is
 * none.
 *
 * @param ttl - A duration such as "10m", or "none". If it is empty, the same command that writes the value keeps the
 *   TTL or lease.
 * @returns false if the key was in another state, and so is unchanged.
 */
export async function swapKey(
  key: Bytes,
  version: string | undefined,
  value: Bytes | undefined,
  ttl: string,
): Promise<boolean> {
  const headers = conditionOf(version);
  const keepsTtl = value !== undefined && ttl === '';
  const query = keepsTtl
    ? '?keepTtl=true'
    : value === undefined || ttl === 'none'
      ? ''
      : `?ttl=${encodeURIComponent(ttl)}`;
  try {
    await send(
      `/v1/kv/${await keyPath(key)}${query}`,
      value === undefined ? { method: 'DELETE', headers } : { method: 'PUT', headers, body: value },
    );
    return true;
  } catch (error) {
    if (statusOf(error) === 412) return false;
    if (statusOf(error) === UNSUPPORTED && keepsTtl) return swapKey(key, version, value, 'none');
    throw error;
  }
}

/** The headers that require the key to be at `version`, or absent if there is none. */
export function conditionOf(version: string | undefined): Record<string, string> {
  return version === undefined ? { 'if-none-match': '*' } : { 'if-match': `"${version}"` };
}

export function send(path: string, init: RequestInit): Promise<Response> {
  return request(path, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) });
}

export function bytesOf(text: string | undefined, base64 = ''): Bytes {
  return text === undefined ? fromBase64(base64) : fromText(text);
}
