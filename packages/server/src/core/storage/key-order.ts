/** The byte order of keys. */
export { keyAfter } from '@kvorum/common/internal';

/** Compares a key with one that stands between these places: negative if it comes before that. The key may be a part of its bytes, too. */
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

/** Compares bounds of ranges; undefined is behind all keys. @internal */
export function compareEnds(one: Uint8Array | undefined, other: Uint8Array | undefined): number {
  if (one === undefined || other === undefined) return Number(one === undefined) - Number(other === undefined);
  return compareKey(one, other);
}

/** How many of so many things in order are before a place; `isBefore` says it of one. */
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
