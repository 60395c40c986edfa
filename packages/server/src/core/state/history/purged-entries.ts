/** Says which changes of index entries a purge covers, because an entry's key contains an indexed value. Stateless. */
import type { KeyRange } from '@kvorum/common';
import { bucketPrefixOfEntry } from '@kvorum/common/internal';
import { isInRange } from '../../storage/key-order.ts';
import { overlaps } from './reach.ts';

/**
 * Whether the key is an entry that names a record of the range. `holders` are the known values of the entry before and
 * after a change. Without any, the entry may have named every record of its bucket.
 */
export function namesRecordIn(range: KeyRange, key: Uint8Array, holders: readonly Uint8Array[]): boolean {
  const prefix = bucketPrefixOfEntry(key);
  if (prefix === undefined || !overlaps(range, prefix)) return false;
  return holders.length === 0 || holders.some((holder) => isInRange(range, Uint8Array.from([...prefix, ...holder])));
}
