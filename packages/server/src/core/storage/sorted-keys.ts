/** Sorts many keys that lie in one buffer. Stateless. */
import { compareKey } from './key-order.ts';

/** Key `place` lies between `bounds[place * stride]` and the next element. */
export interface PackedKeys {
  readonly bytes: Uint8Array;
  readonly bounds: ArrayLike<number>;
  readonly stride: number;
}

/** Fewer keys than this are sorted by comparisons. */
const FEW = 16;
/** Keys that differ only further on are sorted by comparisons too, so that the recursion stays shallow. */
const ROUNDS_MAX = 8;

/** Returns the places from `from` up to `to` in the order of their keys. */
export function sortedPlaces(keys: PackedKeys, from: number, to: number): number[] {
  const places: number[] = [];
  for (let place = from; place < to; place += 1) places.push(place);
  sortRange(keys, places, 0, places.length, ROUNDS_MAX);
  return places;
}

/**
 * Sorts a range of `places`. The bytes after its keys' common prefix are sorted as numbers, which takes no call per comparison, and then
 * each run of keys that agree in those bytes.
 */
function sortRange(keys: PackedKeys, places: number[], from: number, to: number, rounds: number): void {
  const range = places.slice(from, to);
  const count = range.length;
  if (count < FEW || rounds === 0) {
    range.sort((a, b) => comparePlaces(keys, a, b));
    for (let at = 0; at < count; at += 1) places[from + at] = range[at] as number;
    return;
  }
  const marks = marksOf(keys, range).sort();
  for (let start = 0, end = 0; start < count; start = end) {
    const base = Math.floor((marks[start] as number) / count) * count;
    for (; end < count && (marks[end] as number) < base + count; end += 1)
      places[from + end] = range[(marks[end] as number) - base] as number;
    if (end - start > 1) sortRange(keys, places, from + start, from + end, rounds - 1);
  }
}

/** A mark is as many bytes of a key after the common prefix as fit a safe integer beside the key's index in `places`. */
function marksOf({ bytes, bounds, stride }: PackedKeys, places: readonly number[]): Float64Array {
  const count = places.length;
  const first = bounds[(places[0] as number) * stride] as number;
  let common = Infinity;
  for (const place of places) {
    const start = bounds[place * stride] as number;
    const length = Math.min(common, (bounds[place * stride + 1] as number) - start);
    for (common = 0; common < length && bytes[start + common] === bytes[first + common];) common += 1;
  }
  const width = Math.floor((53 - Math.log2(count)) / 8);
  const marks = new Float64Array(count);
  for (let index = 0; index < count; index += 1) {
    const start = (bounds[(places[index] as number) * stride] as number) + common;
    const end = bounds[(places[index] as number) * stride + 1] as number;
    let mark = 0;
    for (let at = start; at < start + width; at += 1) mark = 256 * mark + (at < end ? (bytes[at] as number) : 0);
    marks[index] = mark * count + index;
  }
  return marks;
}

/** Negative if the key at place `a` comes first. */
export function comparePlaces({ bytes, bounds, stride }: PackedKeys, a: number, b: number): number {
  return compareKey(
    bytes,
    bytes,
    bounds[b * stride],
    bounds[b * stride + 1],
    bounds[a * stride],
    bounds[a * stride + 1],
  );
}
