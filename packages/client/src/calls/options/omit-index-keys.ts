/** The internal option with which `scan`, `keys`, `count` and `history` omit the keys of buckets' indexes. */
import { bytesToMapKey } from '@kvorum/common';
import { isIndexKey } from '@kvorum/common/internal';

const OMITS_INDEX_KEYS = Symbol('omitsIndexKeys');
const NUMBER_SIGN = 0x23;

/** A `limit` then counts only the other keys. @internal */
export function omittingIndexKeys<Options extends object>(options: Options): Options {
  return { ...options, [OMITS_INDEX_KEYS]: true };
}

/** Returns the test for the keys that a call omits; `undefined` if it omits none. */
export function omissionOf(options: object): ((key: Uint8Array) => boolean) | undefined {
  return OMITS_INDEX_KEYS in options ? (key) => key.includes(NUMBER_SIGN) && isIndexKey(bytesToMapKey(key)) : undefined;
}
