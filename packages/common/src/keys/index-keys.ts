/**
 * What servers know about the keys of a bucket's index. The client's index-keys.ts specifies them. Stateless.
 *
 * A _marker_ names an index, and implies the stored prefix of its bucket. An _entry_ is a key that continues a marker
 * with a position. Its value, the _holder_, is the key of a record without the bucket's prefix. A _record_ is a key
 * under that prefix, unless it belongs to the indexes of a nested bucket.
 */
import { bytesToMapKey, mapKeyToBytes } from '../encoding/codec.ts';
import { isHidden } from './hidden-keys.ts';

const MARKER = /^([^]*)#index#[nu][^#,/]*,$/;
const ENTRY = /#index#[nu][^#,/]*,[^#/]+$/;
const INDEX_KEY = /#index#(?:[nu][^,/]*,[^/]*|x[\da-f]{64}\.\d*)$/;
const NUMBER_SIGN = 0x23;
const SLASH = 0x2f;

/** The stored prefix of the bucket whose index has this marker; undefined if the key is no marker. @internal */
export function bucketPrefixOf(marker: Uint8Array): Uint8Array | undefined {
  const bucket = isHidden(marker) ? undefined : MARKER.exec(bytesToMapKey(marker))?.[1];
  return bucket === undefined ? undefined : mapKeyToBytes(`${bucket}/`);
}

/** The stored prefix of the bucket whose index has this entry; undefined if the key is no entry. @internal */
export function bucketPrefixOfEntry(key: Uint8Array): Uint8Array | undefined {
  const name = key.includes(NUMBER_SIGN) ? bytesToMapKey(key) : '';
  const bucketEnd = name.search(ENTRY);
  return bucketEnd < 0 ? undefined : mapKeyToBytes(`${name.slice(0, bucketEnd)}/`);
}

/** Whether the key is an entry of any index. @internal */
export function isEntryKey(key: Uint8Array): boolean {
  return bucketPrefixOfEntry(key) !== undefined;
}

/** @internal */
export function isEntryOf(marker: Uint8Array, key: Uint8Array): boolean {
  const { length } = marker;
  if (key.length === length || !startsWith(key, marker)) return false;
  return !key.includes(NUMBER_SIGN, length) && !key.includes(SLASH, length);
}

/** Whether the key is a record of the bucket with this stored prefix. @internal */
export function isRecordOf(prefix: Uint8Array, key: Uint8Array): boolean {
  if (!startsWith(key, prefix)) return false;
  return !key.includes(NUMBER_SIGN, prefix.length) || !isIndexKey(bytesToMapKey(key.subarray(prefix.length)));
}

/** Whether the key is a marker, an entry or a stamp. Within a bucket, it belongs to a nested bucket. @internal */
export function isIndexKey(key: string): boolean {
  return INDEX_KEY.test(key);
}

function startsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  for (let at = 0; at < prefix.length; at += 1) if (key[at] !== prefix[at]) return false;
  return true;
}
