import type { GroupId } from '@kvorum/common';
import { compareKey } from './key-order.ts';

export interface StateRecord {
  readonly key: Uint8Array;
  /** The value; undefined if the key was removed. */
  readonly value: Uint8Array | undefined;
}

const nothing = new Uint8Array();

/**
 * A record as offsets into a buffer: its key, directly followed by its value. An iteration reuses one span for all
 * records, because creating views of every key and value would cost more than processing them.
 */
export class RecordSpan implements StateRecord {
  bytes: Uint8Array = nothing;
  start = 0;
  valueStart = 0;
  end = 0;
  /** The key was removed: there is no value, not even an empty one. */
  isRemoved = false;
  /** Used only within a storage: the value is stored elsewhere, and these bytes hold its location. @internal */
  isReference? = false;

  moveTo(bytes: Uint8Array, start: number, valueStart: number, end: number, isRemoved: boolean): this {
    this.bytes = bytes;
    this.start = start;
    this.valueStart = valueStart;
    this.end = end;
    this.isRemoved = isRemoved;
    this.isReference = false;
    return this;
  }

  /** The key, as a view into `bytes`. */
  get key(): Uint8Array {
    return this.bytes.subarray(this.start, this.valueStart);
  }

  /** The value, as a view into `bytes`; undefined if the key was removed. */
  get value(): Uint8Array | undefined {
    return this.isRemoved ? undefined : this.bytes.subarray(this.valueStart, this.end);
  }
}

/** Adapts records with separate keys and values to spans, by copying each one. */
export function spansOf(records: Iterable<StateRecord>): Iterable<RecordSpan> {
  return {
    *[Symbol.iterator]() {
      const span = new RecordSpan();
      for (const { key, value } of records) {
        const bytes = new Uint8Array(key.length + (value?.length ?? 0));
        bytes.set(key);
        if (value !== undefined) bytes.set(value, key.length);
        yield span.moveTo(bytes, 0, key.length, bytes.length, value === undefined);
      }
    },
  };
}

/**
 * A commit's change to the _shadows_ of a group: the future states of the heirs of its split, which survive restarts
 * and cannot be read. `begin` replaces the group's shadows with new ones, `extend` writes to them, and `promote` makes
 * them the states of the heirs that it names, and drops the others. The last two need a group that has shadows.
 *
 * @internal
 */
export type ShadowChange = {
  /** The records to write, by heir, as in `StateMutation`. */
  readonly records: ReadonlyMap<GroupId, Iterable<RecordSpan>>;
} & ({ readonly type: 'begin' | 'extend'; readonly note: Uint8Array } | { readonly type: 'promote' });

/**
 * A storage operation that a flush asks for. A lookup is answered as `lookUpIn` does. A read is repeated until it is
 * not cold. A write is on disk before the next step.
 *
 * @internal
 */
export type FlushStep =
  | { readonly type: 'look-up'; readonly keys: Uint8Array }
  | { readonly type: 'read'; readonly read: () => void }
  | { readonly type: 'write'; readonly records: Iterable<RecordSpan>; readonly shadows?: ShadowChange };

/** @internal */
export type FlushSteps<Result = void> = Generator<FlushStep, Result, Uint8Array | undefined>;

/** The changes that a flush writes, as of its start. Call `flushed` once they are on disk. */
export interface Flush {
  /**
   * The steps that run to their end before `records` is read. Without that, the history lacks the values that the flush
   * overwrites.
   * @internal
   */
  readonly steps?: FlushSteps | undefined;
  /**
   * Whether a replica snapshot is replacing, or has replaced, the state. The flush must then not be written. @internal
   */
  isVoid?(): boolean;
  /** The records, in key order. */
  readonly records: Iterable<RecordSpan>;
  readonly flushed: () => void;
}

/** Concatenates the parts. */
export function inOneOrder(...parts: readonly Iterable<RecordSpan>[]): IterableIterator<RecordSpan> {
  // A generator would be resumed for every record.
  let place = 0;
  let part: Iterator<RecordSpan> = [].values();
  const next = (): IteratorResult<RecordSpan> => {
    let result = part.next();
    while (result.done === true && place < parts.length) {
      part = (parts[place++] as Iterable<RecordSpan>)[Symbol.iterator]();
      result = part.next();
    }
    return result;
  };
  const iterator = { next, [Symbol.iterator]: () => iterator };
  return iterator;
}

/** Merges two sources that are in key order and share no key. @internal */
export function* interleaved(one: Iterable<RecordSpan>, other: Iterable<RecordSpan>): Generator<RecordSpan, void> {
  const rest = other[Symbol.iterator]();
  let next = rest.next();
  for (const record of one) {
    for (; next.done !== true && isBefore(next.value, record); next = rest.next()) yield next.value;
    yield record;
  }
  for (; next.done !== true; next = rest.next()) yield next.value;
}

function isBefore(one: RecordSpan, other: RecordSpan): boolean {
  return compareKey(one.bytes, other.bytes, other.start, other.valueStart, one.start, one.valueStart) < 0;
}
