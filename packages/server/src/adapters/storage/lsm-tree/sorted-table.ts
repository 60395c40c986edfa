/** The building block of the LSM tree: records in the byte order of their keys, in memory or on disk. */
import type { KeyRange } from '@kvorum/common';
import type { RecordSpan } from '../../../core/index.ts';
import { compareKey } from '../../../core/index.ts';
import { COLD, isWarm } from '../../../core/storage/cold-read.ts';
import type { ValueReference } from './value-reference.ts';

export const allKeys: KeyRange = { start: new Uint8Array(), end: undefined };

/** Marks a tombstone, which hides the key's records in older tables. */
export const REMOVED = Symbol('removed');

/** The result of a lookup; undefined if the table has no record of the key. */
export type Found = Uint8Array | ValueReference | typeof REMOVED | undefined;

export interface SortedTable {
  /** The space that its records take; 0 if it has none. */
  readonly recordBytes: number;
  /** The size of the values that its records refer to; undefined in memory. */
  readonly referencedBytes?: number;
  /** The number of blocks on disk; undefined in memory. */
  readonly blocks?: number;
  /** Returns the record at this fraction, in [0, 1), of `recordBytes` and `referencedBytes` together. */
  recordAt(fraction: number): RecordSpan;
  /** `hash` is the `fnv1a` of the key, for the filters of all tables. */
  find(key: Uint8Array, hash: number): Found;
  /** Iterates over the records in the range, tombstones included. The iterator stays usable after a `COLD` read. */
  inOrder(range: KeyRange, reverse: boolean): Iterable<RecordSpan>;
}

/** Compares two records by key. The result is negative if `one` comes first. */
export function compareRecords(one: RecordSpan, other: RecordSpan): number {
  return compareKey(one.bytes, other.bytes, other.start, other.valueStart, one.start, one.valueStart);
}

/**
 * Merges sorted sources. Of records with equal keys it yields that of the first source, and passes the others to
 * `onShadowed` beforehand. Each source must use a span of its own. This is not a generator, because it must stay usable
 * after a source throws `COLD`.
 */
export function merged(
  sources: readonly Iterable<RecordSpan>[],
  reverse: boolean,
  onShadowed?: (record: RecordSpan) => void,
): IterableIterator<RecordSpan> {
  const iterators = sources.map((source) => source[Symbol.iterator]());
  /** The next record of each source; undefined if the last was consumed and the next is not read yet. */
  const heads = iterators.map((): IteratorResult<RecordSpan> | undefined => undefined);
  const advance = (place: number): unknown => (heads[place] = (iterators[place] as Iterator<RecordSpan>).next());
  const direction = reverse ? -1 : 1;
  return iteratorOf(() => {
    let isCold = false;
    for (let place = 0; place < heads.length; place += 1)
      if (heads[place] === undefined && !isWarm(advance, place)) isCold = true;
    if (isCold) throw COLD;
    let first = END;
    let from = 0;
    for (let place = 0; place < heads.length; place += 1) {
      const head = heads[place] as IteratorResult<RecordSpan, unknown>;
      if (head.done === true) continue;
      const order = first.done === true ? -1 : direction * compareRecords(head.value, first.value);
      if (order < 0) {
        first = head;
        from = place;
      } else if (order === 0) {
        // An earlier source has a newer record of this key.
        onShadowed?.(head.value);
        heads[place] = undefined;
      }
    }
    if (first.done !== true) heads[from] = undefined;
    return first;
  });
}

const END: IteratorResult<RecordSpan, unknown> = { done: true, value: undefined };

export function iteratorOf(next: () => IteratorResult<RecordSpan>): IterableIterator<RecordSpan> {
  const iterator = { next, [Symbol.iterator]: () => iterator };
  return iterator;
}
