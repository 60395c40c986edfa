/** The key browser's calls to /v1. Stateless. Every write is a compare-and-swap. */
import { ApiError, statusOf } from '../api-errors.ts';
import { getJson, request } from '../api.ts';
import type { Bytes } from './bytes.ts';
import { fromBase64, fromText, percentEncode } from './bytes.ts';

const PAGE_KEYS = 10;
/** Enough to transfer the largest value at 150 kbit/s. The node answers sooner if the cluster is unavailable. */
export const TIMEOUT_MS = 60_000;

export interface Stored {
  readonly value: Bytes;
  readonly version: string;
}

export interface Entry extends Stored {
  readonly key: Bytes;
}

export interface KeyPage {
  readonly entries: readonly Entry[];
  /** Names the following page, if there is one. */
  readonly next: string | undefined;
}

interface Listing {
  readonly entries: readonly {
    readonly key?: string;
    readonly keyBase64?: string;
    readonly value?: string;
    readonly valueBase64?: string;
    readonly version: number | string;
  }[];
  readonly next?: string;
}

export async function listKeys(prefix: string, page: string | undefined, signal: AbortSignal): Promise<KeyPage> {
  const query = `prefix=${percentEncode(fromText(prefix))}&limit=${PAGE_KEYS}&values=true&timeout=3s`;
  const path = `/v1/kv?${query}${page === undefined ? '' : `&page=${encodeURIComponent(page)}`}`;
  const { entries, next } = await getJson<Listing>(path, TIMEOUT_MS, signal);
  return {
    entries: entries.map((entry) => ({
      key: bytesOf(entry.key, entry.keyBase64),
      value: bytesOf(entry.value, entry.valueBase64),
      version: String(entry.version),
    })),
    next,
  };
}

/** Returns `undefined` if the key is absent. */
export async function readKey(key: Bytes): Promise<Stored | undefined> {
  try {
    const response = await send(`/v1/kv/${keyPath(key)}`, {});
    const version = response.headers.get('etag')?.replace(/\D/g, '') ?? '';
    return { value: new Uint8Array(await response.arrayBuffer()), version };
  } catch (error) {
    if (statusOf(error) === 404) return undefined;
    throw error;
  }
}

/**
 * Writes `value`, or deletes the key if there is none, provided that the key is at `version`, or absent if there is none.
 *
 * @returns false if the key was in another state, and so is unchanged.
 */
export async function swapKey(key: Bytes, version: string | undefined, value: Bytes | undefined): Promise<boolean> {
  const headers = conditionOf(version);
  try {
    await send(
      `/v1/kv/${keyPath(key)}`,
      value === undefined ? { method: 'DELETE', headers } : { method: 'PUT', headers, body: value },
    );
    return true;
  } catch (error) {
    if (statusOf(error) === 412) return false;
    throw error;
  }
}

/** The headers that require the key to be at `version`, or absent if there is none. */
export function conditionOf(version: string | undefined): Record<string, string> {
  return version === undefined ? { 'if-none-match': '*' } : { 'if-match': `"${version}"` };
}

/** The key as the end of a path. */
export function keyPath(key: Bytes): string {
  const name = percentEncode(key);
  // Browsers resolve these path segments even if they are percent-encoded.
  if (name === '.' || name === '..')
    throw new ApiError(400, `a browser cannot address the key "${name}"; use the command line`);
  return name;
}

export function send(path: string, init: RequestInit): Promise<Response> {
  return request(path, { ...init, signal: AbortSignal.timeout(TIMEOUT_MS) });
}

export function bytesOf(text: string | undefined, base64 = ''): Bytes {
  return text === undefined ? fromBase64(base64) : fromText(text);
}
