/** Records in the byte order of their keys, in memory or on disk: what a log-structured merge-tree is made of. */
import type { KeyRange } from '@kvorum/common';
import type { RecordSpan } from '../../../core/index.ts';
import { compareKey } from '../../../core/index.ts';

export const allKeys: KeyRange = { start: new Uint8Array(), end: undefined };

/** The key was removed: what older tables have of it does not count. */
export const REMOVED = Symbol('removed');

/** Undefined: the table does not say. */
export type Found = Uint8Array | typeof REMOVED | undefined;

export interface SortedTable {
  /** The space that its records take; 0 if it has none. */
  readonly recordBytes: number;
  /** The number of blocks on disk; undefined in memory. */
  readonly blocks?: number;
  /** The record at this fraction of that space, from 0 up to but excluding 1. */
  recordAt(fraction: number): RecordSpan;
  /** `hash` is the `fnv1a` of the key, for the filters of all tables. */
  find(key: Uint8Array, hash: number): Found;
  /** Those whose keys are in the range, removed ones too; `reverse`: the last one first. */
  inOrder(range: KeyRange, reverse: boolean): Iterable<RecordSpan>;
}

/** Negative if the first one's key comes before that of the other. */
export function compareRecords(one: RecordSpan, other: RecordSpan): number {
  return compareKey(one.bytes, other.bytes, other.start, other.valueStart, one.start, one.valueStart);
}

/**
 * All records in one order; of those with the same key that of the first source that has it, after `onShadowed` was called with the others.
 * Each source moves a span of its own.
 */
export function* merged(
  sources: readonly Iterable<RecordSpan>[],
  reverse: boolean,
  onShadowed?: (record: RecordSpan) => void,
): Generator<RecordSpan, void, void> {
  const [only, ...others] = sources;
  if (only !== undefined && others.length === 0) {
    yield* only;
    return;
  }
  const iterators = sources.map((source) => source[Symbol.iterator]());
  const heads = iterators.map((iterator) => iterator.next());
  const direction = reverse ? -1 : 1;
  for (;;) {
    let first: RecordSpan | undefined;
    let from = 0;
    for (let place = 0; place < heads.length; place += 1) {
      const head = heads[place] as IteratorResult<RecordSpan, unknown>;
      if (head.done === true) continue;
      const order = first === undefined ? -1 : direction * compareRecords(head.value, first);
      if (order < 0) {
        first = head.value;
        from = place;
      } else if (order === 0) {
        // An earlier source has a later record of it.
        onShadowed?.(head.value);
        heads[place] = (iterators[place] as Iterator<RecordSpan>).next();
      }
    }
    if (first === undefined) return;
    yield first;
    heads[from] = (iterators[from] as Iterator<RecordSpan>).next();
  }
}
