/**
 * Reads the indexes of a bucket from their markers. A _root_ is the prefix of all index keys of one bucket. The
 * client's index-keys.ts specifies the keys. Stateless.
 */
import { bytesToMapKey } from '@kvorum/common';
import { isIndexKey } from '@kvorum/common/internal';
import type { Bytes } from './bytes.ts';
import { fromText } from './bytes.ts';
import { bytesOf, findEntry, list } from './listing-api.ts';

export const ROOT_END = '#index#';
const MARKER = /#index#([nu])(\*?)([^#,/]*),$/;
const ESCAPE = /\.([\da-f]{2})|\|([\da-f]{4})|~(0[\da-f]{5}|10[\da-f]{4})/g;
const INDEXES_MAX = 50;

export interface Index {
  /** The bucket's prefix without its last slash. */
  readonly bucket: Bytes;
  readonly name: string;
  readonly isUnique: boolean;
  readonly isMultiValued: boolean;
  /** The marker's value: `building` or `built`. Undefined if only entries remain. */
  readonly state: string | undefined;
}

export interface Root {
  readonly indexes: readonly Index[];
  /** Whether the root is also a folder, because it has further indexes, or keys of a user. */
  readonly hasMore: boolean;
}

export function belongsToIndex(key: Bytes): boolean {
  return isIndexKey(bytesToMapKey(key));
}

export function isRoot(prefix: Bytes): boolean {
  return bytesToMapKey(prefix).endsWith(ROOT_END);
}

export function isMarker(key: Bytes): boolean {
  return MARKER.test(bytesToMapKey(key));
}

/** Returns the root that a bucket with this prefix would have. */
export function rootOf(prefix: Bytes): Bytes | undefined {
  const isBucket = bytesToMapKey(prefix).endsWith('/');
  return isBucket ? Uint8Array.of(...prefix.subarray(0, -1), ...fromText(ROOT_END)) : undefined;
}

export async function readRoot(root: Bytes, signal: AbortSignal): Promise<Root> {
  const { entries, folders = [] } = await list(root, `&limit=${INDEXES_MAX}&values=false&separator=/`, signal);
  const prefixes = folders.map((folder) => bytesOf(folder.prefix, folder.prefixBase64));
  const names = [...prefixes, ...entries.map((entry) => bytesOf(entry.key, entry.keyBase64))];
  return {
    indexes: await Promise.all(prefixes.filter(isMarker).map((marker) => readIndex(marker, signal))),
    hasMore: prefixes.length === INDEXES_MAX || !names.every(belongsToIndex),
  };
}

export async function readIndex(marker: Bytes, signal: AbortSignal): Promise<Index> {
  const [suffix = '', kind, multiValued, name = ''] = MARKER.exec(bytesToMapKey(marker)) ?? [];
  const stored = await findEntry(marker, signal);
  return {
    bucket: marker.subarray(0, marker.length - suffix.length),
    name: name.replace(ESCAPE, (escape) => String.fromCodePoint(parseInt(escape.slice(1), 16))),
    isUnique: kind === 'u',
    isMultiValued: multiValued !== '',
    state: stored?.value,
  };
}
