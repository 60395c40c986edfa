/** The calls to /v1 that write one key. Stateless. Every write is a compare-and-swap. */
import { statusOf } from '../api-errors.ts';
import { request } from '../api.ts';
import type { Bytes } from './bytes.ts';
import { UNSUPPORTED } from './key-api.ts';
import { keyPath } from './key-path.ts';
import { TIMEOUT_MS } from './listing-api.ts';

interface Swap {
  readonly key: Bytes;
  /** The version that the key must have. Undefined if it must be absent. */
  readonly version: string | undefined;
  /** Undefined to delete the key. */
  readonly value: Bytes | undefined;
  /** A duration such as "10m", or "none". If it is empty, the command that writes the value keeps the TTL or lease. */
  readonly ttl: string;
}

/** Returns false if the key was in another state, and so is unchanged. */
export async function swapKey(swap: Swap, signal: AbortSignal): Promise<boolean> {
  const { key, version, value, ttl } = swap;
  const keepsTtl = value !== undefined && ttl === '';
  const query = keepsTtl
    ? '?keepTtl=true'
    : value === undefined || ttl === 'none'
      ? ''
      : `?ttl=${encodeURIComponent(ttl)}`;
  const init = value === undefined ? { method: 'DELETE' } : { method: 'PUT', body: value };
  try {
    await sendIfAt(version, `/v1/kv/${await keyPath(key)}${query}`, init, signal);
    return true;
  } catch (error) {
    if (statusOf(error) === 412) return false;
    if (statusOf(error) === UNSUPPORTED && keepsTtl) return swapKey({ ...swap, ttl: 'none' }, signal);
    throw error;
  }
}

/** Sends a write that requires the key to be at `version`, or absent if there is none. */
export function sendIfAt(
  version: string | undefined,
  path: string,
  init: RequestInit,
  signal: AbortSignal,
): Promise<Response> {
  const headers = version === undefined ? { 'if-none-match': '*' } : { 'if-match': `"${version}"` };
  return request(path, { ...init, headers, signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]) });
}
