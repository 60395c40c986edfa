/** The listings of /v1/kv. Stateless. */
import { equalBytes } from '@kvorum/common';
import { getJson } from '../api.ts';
import type { Bytes } from './bytes.ts';
import { fromBase64, fromText, percentEncode } from './bytes.ts';

/** Enough to transfer the largest value at 150 kbit/s. The node answers sooner if the cluster is unavailable. */
export const TIMEOUT_MS = 60_000;

export interface ListedEntry {
  readonly key?: string;
  readonly keyBase64?: string;
  readonly value?: string;
  readonly valueBase64?: string;
  readonly largeRedisValue?: boolean;
  readonly version: number | string;
}

interface Listing {
  readonly entries: readonly ListedEntry[];
  readonly folders?: readonly { readonly prefix?: string; readonly prefixBase64?: string }[];
  readonly next?: string;
}

/** `parameters` continues the query string. */
export function list(prefix: Bytes, parameters: string, signal: AbortSignal): Promise<Listing> {
  return getJson(`/v1/kv?prefix=${percentEncode(prefix)}&timeout=3s${parameters}`, TIMEOUT_MS, signal);
}

/** Returns undefined if the key is absent. Unlike a path, a listing can name any key and describe any value. */
export async function findEntry(key: Bytes, signal: AbortSignal): Promise<ListedEntry | undefined> {
  const { entries } = await list(key, '&limit=1', signal);
  return entries.find((entry) => equalBytes(bytesOf(entry.key, entry.keyBase64), key));
}

export function bytesOf(text: string | undefined, base64 = ''): Bytes {
  return text === undefined ? fromBase64(base64) : fromText(text);
}
