/**
 * Key ranges in which scans found only tombstones. A later scan starts after them, so reading the head of a queue costs
 * the same however many entries were deleted since the last compaction.
 *
 * State: the ranges in key order, in memory only. Invariants: no range holds a live key; ranges neither overlap nor
 * touch.
 */
import type { KeyRange } from '@kvorum/common';
import { copyBytes } from '@kvorum/common';
import { compareEnds, compareKey, countBefore, keyAfter } from '../../storage/key-order.ts';

/** Beyond this number all ranges are forgotten, and scans find those again that are still in use. */
const RANGES_MAX = 256;

interface EmptyRange extends KeyRange {
  /** The direction of the scan that found it. A write into the range leaves the part that such a scan meets first. */
  readonly reverse: boolean;
}

export class EmptyRanges {
  #ranges: EmptyRange[] = [];

  /**
   * The range without the keys at its beginning (`reverse`: at its end) that are known to be absent; undefined if that
   * is all of it.
   */
  narrow(range: KeyRange, reverse: boolean): KeyRange | undefined {
    const { start, end } = range;
    const known = this.#ranges[(reverse ? this.#countStartingBefore(end) : this.#countStartingUpTo(start)) - 1];
    if (known === undefined || compareEnds(known.end, reverse ? end : start) < 0) return range;
    const rest = reverse ? { start, end: known.start } : known.end && { start: known.end, end };
    return rest && !isEmpty(rest) ? rest : undefined;
  }

  /** Records that the range holds no live key. */
  add(range: KeyRange, reverse: boolean): void {
    if (this.#ranges.length >= RANGES_MAX) this.#ranges = [];
    const ranges = this.#ranges;
    const from = countBefore(ranges.length, (place) => compareEnds(ranges[place]?.end, range.start) < 0);
    const to = range.end === undefined ? ranges.length : this.#countStartingUpTo(range.end);
    let { start, end } = range;
    for (const touched of ranges.slice(from, to)) {
      if (compareKey(touched.start, start) < 0) start = touched.start;
      if (compareEnds(touched.end, end) > 0) end = touched.end;
    }
    ranges.splice(from, to - from, { start: copyBytes(start), end: end && copyBytes(end), reverse });
  }

  /** Notes a write, and must be called for every key that gets a value. The key lies between these offsets. */
  onWrite(bytes: Uint8Array, keyStart: number, keyEnd: number): void {
    if (this.#ranges.length > 0) this.#exclude(bytes.subarray(keyStart, keyEnd));
  }

  #exclude(key: Uint8Array): void {
    const place = this.#countStartingUpTo(key) - 1;
    const known = this.#ranges[place];
    if (known === undefined || compareEnds(known.end, key) <= 0) return;
    const rest = known.reverse ? { ...known, start: keyAfter(key) } : { ...known, end: copyBytes(key) };
    if (isEmpty(rest)) this.#ranges.splice(place, 1);
    else this.#ranges[place] = rest;
  }

  #countStartingUpTo(key: Uint8Array): number {
    return countBefore(this.#ranges.length, (place) => compareEnds(this.#ranges[place]?.start, key) <= 0);
  }

  #countStartingBefore(end: Uint8Array | undefined): number {
    return countBefore(this.#ranges.length, (place) => compareEnds(this.#ranges[place]?.start, end) < 0);
  }
}

function isEmpty({ start, end }: KeyRange): boolean {
  return compareEnds(start, end) >= 0;
}
