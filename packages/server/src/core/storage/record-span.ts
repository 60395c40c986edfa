export interface StateRecord {
  readonly key: Uint8Array;
  /** Undefined: removed. */
  readonly value: Uint8Array | undefined;
}

const nothing = new Uint8Array();

/**
 * Where a record stands in memory: its key, and right behind it its value. Whoever goes through many records is shown one span, which moves
 * from each to the next: to make views of all keys and values would take longer than all else that is done with them.
 */
export class RecordSpan implements StateRecord {
  bytes: Uint8Array = nothing;
  start = 0;
  valueStart = 0;
  end = 0;
  /** The key was removed: there is no value, not even an empty one. */
  isRemoved = false;
  /** Only within a storage: the value is elsewhere, and its bytes here say where. @internal */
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

  /** A view. */
  get key(): Uint8Array {
    return this.bytes.subarray(this.start, this.valueStart);
  }

  /** A view. */
  get value(): Uint8Array | undefined {
    return this.isRemoved ? undefined : this.bytes.subarray(this.valueStart, this.end);
  }
}

/** Goes through records that do not stand in one piece of memory. */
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

/** What is to be written of a state, as it is now; to be called `flushed` when it is on disk. */
export interface Flush {
  /** In the order of their keys. */
  readonly records: Iterable<RecordSpan>;
  readonly flushed: () => void;
}

/** One part after the other. */
export function* inOneOrder(...parts: readonly Iterable<RecordSpan>[]): Generator<RecordSpan, void, undefined> {
  for (const part of parts) yield* part;
}
