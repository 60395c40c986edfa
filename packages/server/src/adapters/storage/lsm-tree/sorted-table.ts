/** Records in the byte order of their keys, in memory or on disk: what a log-structured merge-tree is made of. */
import type { KeyRange } from '@kvorum/common';
import type { RecordSpan } from '../../../core/index.ts';
import { compareKey } from '../../../core/index.ts';
import { COLD, isWarm } from '../../../core/storage/cold-read.ts';
import type { ValueReference } from './value-reference.ts';

export const allKeys: KeyRange = { start: new Uint8Array(), end: undefined };

/** The key was removed: what older tables have of it does not count. */
export const REMOVED = Symbol('removed');

/** Undefined: the table does not say. */
export type Found = Uint8Array | ValueReference | typeof REMOVED | undefined;

export interface SortedTable {
  /** The space that its records take; 0 if it has none. */
  readonly recordBytes: number;
  /** The size of the values that they refer to; undefined in memory. */
  readonly referencedBytes?: number;
  /** The number of blocks on disk; undefined in memory. */
  readonly blocks?: number;
  /** The record at this fraction of both sizes together, from 0 up to but excluding 1. */
  recordAt(fraction: number): RecordSpan;
  /** `hash` is the `fnv1a` of the key, for the filters of all tables. */
  find(key: Uint8Array, hash: number): Found;
  /** Those whose keys are in the range, removed ones too; `reverse`: the last one first. The iterator outlives a `COLD` read. */
  inOrder(range: KeyRange, reverse: boolean): Iterable<RecordSpan>;
}

/** Negative if the first one's key comes before that of the other. */
export function compareRecords(one: RecordSpan, other: RecordSpan): number {
  return compareKey(one.bytes, other.bytes, other.start, other.valueStart, one.start, one.valueStart);
}

/**
 * All records in one order; of those with the same key that of the first source that has it, after `onShadowed` was called with the others.
 * Each source moves a span of its own. It is no generator, because it must outlive a `COLD` read of a source.
 */
export function merged(
  sources: readonly Iterable<RecordSpan>[],
  reverse: boolean,
  onShadowed?: (record: RecordSpan) => void,
): IterableIterator<RecordSpan> {
  const iterators = sources.map((source) => source[Symbol.iterator]());
  /** Undefined: the source's record was used, and its next one is not read yet. */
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
        // An earlier source has a later record of it.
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
