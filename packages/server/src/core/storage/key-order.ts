/** The byte order of keys. */
import type { KeyRange } from '@kvorum/common';
import { isHidden } from '@kvorum/common/internal';

export { keyAfter } from '@kvorum/common/internal';

/**
 * Compares two keys in byte order; negative if `key` comes first. `start` and `end` select a slice of `other`, and
 * `keyStart` and `keyEnd` a slice of `key`.
 */
export function compareKey(
  key: Uint8Array,
  other: Uint8Array,
  start = 0,
  end = other.length,
  keyStart = 0,
  keyEnd = key.length,
): number {
  const length = Math.min(keyEnd - keyStart, end - start);
  for (let i = 0; i < length; i += 1) {
    const difference = (key[keyStart + i] as number) - (other[start + i] as number);
    if (difference !== 0) return difference;
  }
  return keyEnd - keyStart - (end - start);
}

/** Compares bounds of ranges; undefined sorts after all keys. @internal */
export function compareEnds(one: Uint8Array | undefined, other: Uint8Array | undefined): number {
  if (one === undefined || other === undefined) return Number(one === undefined) - Number(other === undefined);
  return compareKey(one, other);
}

/** Binary search: the number of indexes below `count` for which `isBefore` holds. They must precede all others. */
export function countBefore(count: number, isBefore: (place: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

export function isInRange({ start, end }: KeyRange, bytes: Uint8Array, from = 0, to = bytes.length): boolean {
  return compareKey(start, bytes, from, to) <= 0 && (end === undefined || compareKey(end, bytes, from, to) > 0);
}

/** Like `isInRange`, but only a range that starts at a hidden key contains hidden keys. */
export function isVisibleIn(range: KeyRange, bytes: Uint8Array, from: number, to: number): boolean {
  return isInRange(range, bytes, from, to) && (!isHidden(bytes, from, to) || isHidden(range.start));
}
