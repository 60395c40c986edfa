/** Sorts many keys that lie in one buffer, by a radix sort from their first byte on. Stateless. */
import { compareKey } from './key-order.ts';

/** Keys in one buffer. Key `place` lies between `bounds[place * stride]` and the next element. */
export interface PackedKeys {
  readonly bytes: Uint8Array;
  readonly bounds: Int32Array;
  readonly stride: number;
}

/** The most keys that are sorted by insertion. */
const FEW = 6;
/** The most of a common prefix that one pass skips. It bounds the bytes that are compared in vain. */
const SKIPPED_BYTES_MAX = 32;
/** The radix of the sort. A digit is a byte plus one, or 0 at the end of a key. */
const DIGITS = 257;

/** Returns the places from `from` up to `to` in the order of their keys. */
export function sortedPlaces(keys: PackedKeys, from: number, to: number): Int32Array {
  const places = new Int32Array(to - from);
  for (let at = 0; at < places.length; at += 1) places[at] = from + at;
  if (places.length <= FEW) sortByInsertion(keys, places, 0, places.length, 0);
  else sortByDigits(keys, places);
  return places;
}

function sortByDigits(keys: PackedKeys, places: Int32Array): void {
  const { bytes, bounds, stride } = keys;
  const unsorted = new Int32Array(places.length);
  const digits = new Uint16Array(places.length);
  const buckets = new Int32Array(DIGITS);
  // The keys of a range share their first `known` bytes.
  const ranges = [{ start: 0, end: places.length, known: 0 }];
  for (let range = ranges.pop(); range !== undefined; range = ranges.pop()) {
    const { start, end, known } = range;
    if (end - start <= FEW) {
      sortByInsertion(keys, places, start, end, known);
      continue;
    }
    const depth = commonLength(keys, places, start, end, known);
    let low = DIGITS;
    let high = 0;
    for (let at = start; at < end; at += 1) {
      const place = places[at] as number;
      unsorted[at] = place;
      const offset = (bounds[place * stride] as number) + depth;
      const digit = offset < (bounds[place * stride + 1] as number) ? (bytes[offset] as number) + 1 : 0;
      digits[at] = digit;
      (buckets[digit] as number) += 1;
      low = Math.min(low, digit);
      high = Math.max(high, digit);
    }
    // Each bucket's size becomes its start.
    for (let digit = low, next = start; digit <= high; digit += 1) {
      const size = buckets[digit] as number;
      if (size > 1 && digit > 0) ranges.push({ start: next, end: next + size, known: depth + 1 });
      buckets[digit] = next;
      next += size;
    }
    for (let at = start; at < end; at += 1)
      places[(buckets[digits[at] as number] as number)++] = unsorted[at] as number;
    for (let digit = low; digit <= high; digit += 1) buckets[digit] = 0;
  }
}

/** Returns the length of a prefix that the keys of the range share: `known`, or more. */
function commonLength(keys: PackedKeys, places: Int32Array, start: number, end: number, known: number): number {
  const { bytes, bounds, stride } = keys;
  const first = bounds[(places[start] as number) * stride] as number;
  let common = known + SKIPPED_BYTES_MAX;
  for (let at = start; at < end && common > known; at += 1) {
    const key = bounds[(places[at] as number) * stride] as number;
    const length = Math.min(common, (bounds[(places[at] as number) * stride + 1] as number) - key);
    for (common = known; common < length && bytes[key + common] === bytes[first + common];) common += 1;
  }
  return common;
}

function sortByInsertion(keys: PackedKeys, places: Int32Array, start: number, end: number, known: number): void {
  for (let next = start + 1; next < end; next += 1) {
    const place = places[next] as number;
    let at = next;
    for (; at > start && comparePlaces(keys, places[at - 1] as number, place, known) > 0; at -= 1)
      places[at] = places[at - 1] as number;
    places[at] = place;
  }
}

/** Compares two keys. Negative if the key at place `a` comes first. The keys share their first `known` bytes. */
export function comparePlaces({ bytes, bounds, stride }: PackedKeys, a: number, b: number, known = 0): number {
  return compareKey(
    bytes,
    bytes,
    (bounds[b * stride] as number) + known,
    bounds[b * stride + 1],
    (bounds[a * stride] as number) + known,
    bounds[a * stride + 1],
  );
}
