/**
 * How listings for people fold the keys of indexes, which index-keys.ts describes. Stateless.
 */
import { bytesToMapKey, encodeUtf8 } from '@kvorum/common';
import { isIndexKey } from '@kvorum/common/internal';

const ROOT_END = '#index#';
const MARKER_END = ',';

/**
 * Returns the separator that a listing of `prefix` needs beside its own. It folds a bucket's indexes into one row, and
 * in a listing of that row, it folds each index.
 */
export function indexSeparatorAfter(prefix: Uint8Array): Uint8Array {
  const text = bytesToMapKey(prefix);
  let typed = ROOT_END.length;
  while (!text.endsWith(ROOT_END.slice(0, typed))) typed -= 1;
  return encodeUtf8(typed === ROOT_END.length ? MARKER_END : ROOT_END.slice(typed));
}

/** Returns the prefix of all index keys of a bucket, if `key` is one of them. */
export function indexRootOf(key: Uint8Array): Uint8Array | undefined {
  const text = bytesToMapKey(key);
  return isIndexKey(text) ? key.subarray(0, text.lastIndexOf(ROOT_END) + ROOT_END.length) : undefined;
}

/** Whether a prefix or a bound of a range asks for the keys of an index. */
export function namesIndexKeys(bound: Uint8Array | undefined): boolean {
  return bound !== undefined && bytesToMapKey(bound).includes(ROOT_END);
}
