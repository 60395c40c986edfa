/**
 * The public interface of a bucket's indexes.
 */
import type { Bucket, BucketEntry, BucketResult, FilterOptions, PageOptions, RecordPage } from '../buckets/buckets.ts';
import type { CallOptions, GetManyOptions } from '../../calls/key-value.ts';
import type { ReindexProgress } from './reindex-progress.ts';

/** A value that is not a tuple. Values of different types are never equal, not even `1` and `1n`. */
export type IndexScalar = string | number | bigint | boolean | Date;

/** A value that an index holds. Tuples sort by their first part, then by their second, and so on, `null` first. */
export type IndexValue = IndexScalar | readonly (IndexScalar | null)[];

/** Declares one index of a bucket. */
export interface IndexDefinition<Value> {
  /**
   * Computes the indexed value of a record, as a read returns it. It must depend on the record alone. `undefined` or
   * `null` leaves the record out of the index. As a part of a tuple, both stand for `null`, and the tuple need not be
   * unique.
   */
  readonly key: (
    value: Value,
  ) => IndexScalar | null | undefined | readonly [] | readonly (IndexScalar | null | undefined)[];
  /** Only a {@link MultiValueIndexDefinition} has this member. */
  readonly keys?: undefined;
  /** Whether a write is refused if another record has the same value. Default: false. */
  readonly unique?: boolean | undefined;
  /**
   * Names what the function computes. A new version gets new entries, and all programs with one version share theirs.
   * Default: the client tells functions apart by their text, and by their result for a stand-in record.
   */
  readonly version?: string | number | undefined;
}

/**
 * Declares an index in which a record has several values, such as its tags. It is another index than one that was
 * declared with `key` under the same name.
 */
export interface MultiValueIndexDefinition<Value> {
  /**
   * Computes the indexed values of a record, as an array or a set. Each element is what `key` would return, and equal
   * elements count once. A record has at most 1,000 values, whose entries take at most 128 KiB.
   */
  readonly keys: (
    value: Value,
  ) =>
    | readonly ReturnType<IndexDefinition<Value>['key']>[]
    | ReadonlySet<ReturnType<IndexDefinition<Value>['key']>>
    | null
    | undefined;
  /** Only an {@link IndexDefinition} has this member. */
  readonly key?: undefined;
  /** Whether a write is refused if another record has one of the values. Default: false. */
  readonly unique?: boolean | undefined;
  /** Like {@link IndexDefinition.version}. */
  readonly version?: string | number | undefined;
}

/** The option `indexes` of {@link Client.bucket}: the definitions by name. */
export type IndexDefinitions<Value> = Readonly<
  Record<string, IndexDefinition<Value> | MultiValueIndexDefinition<Value>>
>;

/** The values that an index with this definition holds; `any` if its function returns `any`. */
export type IndexValueOf<Definition> = Definition extends
  | Readonly<Record<'key', (value: never) => infer Result>>
  | Readonly<Record<'keys', (value: never) => Iterable<infer Result> | null | undefined>>
  ? unknown extends Result
    ? ReturnType<JSON['parse']>
    : Result extends readonly unknown[]
      ? {
          readonly [Part in keyof Result]: undefined extends Result[Part]
            ? NonNullable<Result[Part]> | null
            : Result[Part];
        }
      : NonNullable<Result>
  : never;

/** The names of the indexes that may be unique. */
export type UniqueIndexName<Indexes> = string &
  {
    [Name in keyof Indexes]: 'unique' extends keyof Indexes[Name]
      ? true extends Indexes[Name]['unique']
        ? Name
        : never
      : never;
  }[keyof Indexes];

/** A value, or the first parts of a tuple. */
export type IndexBound<Key> = Key extends readonly unknown[] ? Partial<Key> : Key;

/** Options of an index's `getAll`. */
export interface IndexPageOptions extends GetManyOptions {
  /** Returns the records in descending order. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of records to return. Default: no limit. */
  readonly limit?: number | undefined;
  /** The `cursor` of a record that this index has returned. The read resumes after it, in its own direction. */
  readonly cursor?: string | undefined;
}

/**
 * Selects the records of an index. The conditions combine; without any, they select the whole index. A value, prefix or
 * bound is refused with `bad-request` if the index holds values, but none of its type.
 */
export interface IndexRangeOptions<Key = IndexValue> extends GetManyOptions {
  /** Selects the records that have this value. `undefined` is refused, so that a missing value does not select all. */
  readonly value?: Key;
  /** Selects the strings that start with this text, or the tuples that start with these parts. */
  readonly prefix?: (Key extends string ? string : Key extends readonly unknown[] ? Partial<Key> : never) | undefined;
  /** The lower bound, inclusive. */
  readonly from?: IndexBound<Key> | undefined;
  /** The upper bound, exclusive. */
  readonly to?: IndexBound<Key> | undefined;
}

/** Options of an index's `scan`. */
export interface IndexScanOptions<Key = IndexValue> extends IndexRangeOptions<Key>, IndexPageOptions {}

/** A record that an index has returned. */
export interface IndexResult<Value> extends BucketResult<Value> {
  /** The record's position in the index, for the option `cursor`. Unlike a page's, it shows the value. */
  readonly cursor: string;
}

/**
 * Finds the records of a bucket by an indexed value, whichever program has written them. The index builds itself at its
 * first use. Until it is ready, each method scans the bucket, and rejects with `index-not-built` if that times out.
 */
export interface BucketIndex<Output, Key = IndexValue> {
  /** Reads the records that have a value, in the order of their keys. It has the guarantees of `scan`. */
  getAll(value: Key, options?: IndexPageOptions): Promise<IndexResult<Output>[]>;
  /**
   * Iterates over records in the order of their indexed values, and then of their keys. It returns no record twice.
   * Without `snapshot`, it may miss a record whose indexed value changes meanwhile.
   *
   * @throws An {@link InvalidValueError} at an invalid record in the range, unless the bucket's `onInvalid` is `skip`
   *   or a function.
   */
  scan(options?: IndexScanOptions<Key> & FilterOptions<Output>): AsyncIterableIterator<IndexResult<Output>>;
  /**
   * Reads one page of what `scan` returns, and a cursor for the next page. A record with several values in the range is
   * on one page only.
   *
   * @throws `bad-cursor` for a cursor that this query has not returned, or that is no longer valid.
   */
  page(options?: IndexRangeOptions<Key> & PageOptions & FilterOptions<Output>): Promise<RecordPage<Output>>;
  /**
   * Counts the records that `scan` would return. Without a `filter`, it trusts the writer of a record where it can and
   * reads no value, so it may include records that this bucket's schema rejects.
   */
  count(options?: IndexRangeOptions<Key> & FilterOptions<Output>): Promise<number>;
}

/** An index in which at most one record has each value. */
export interface UniqueBucketIndex<Output, Key = IndexValue> extends BucketIndex<Output, Key> {
  /**
   * Reads the record that has a value. The read is linearizable, unless `level` is weaker. If a writer without the
   * index has stored a duplicate, it returns the first holder.
   *
   * @returns The record, or `undefined` if no record has the value.
   * @throws An {@link InvalidValueError} if the record fails the codec, the schema or the index's function;
   *   `bad-request` if the index holds values, but none of this type or tuple length.
   */
  get(value: Key, options?: GetManyOptions): Promise<BucketResult<Output> | undefined>;
}

/** A unique index within a {@link Transaction}. */
export interface TransactionIndex<Output, Key = IndexValue> {
  /**
   * Reads the record that has a value, including this transaction's earlier writes. The commit checks that the answer
   * has not changed.
   */
  get(value: Key): Promise<BucketEntry<Output> | undefined>;
}

/** Options of {@link IndexedBucket.reindex}. `timeoutMs` applies to each step. */
export interface ReindexOptions extends CallOptions {
  /** The names of stored indexes to delete. The entries of the bucket's own functions stay. Default: none. */
  readonly drop?: readonly string[] | undefined;
  /** Called after each batch of records. The run waits for a promise that it returns, and ends if it throws. */
  readonly onProgress?: ((progress: ReindexProgress) => unknown) | undefined;
}

/** The result of {@link IndexedBucket.reindex}. */
export interface ReindexResult {
  /** The number of records that were checked. */
  readonly records: number;
  /** The number of entries that were missing or had the wrong TTL, and were written. */
  readonly written: number;
  /** The number of entries that matched no record, and were deleted. */
  readonly deleted: number;
  /** The names in the option `drop` whose indexes were stored, and have been deleted. */
  readonly dropped: readonly string[];
}

/**
 * A bucket with indexes. Each write updates them in the same transaction. It rejects with a
 * {@link UniqueViolationError} if another record has its value in a unique index, and with an {@link InvalidValueError}
 * if the function of an index throws. Nothing is written in these cases.
 *
 * When a record expires or its lease ends, its unique values are free at once, and the servers delete its entries. A
 * stored record that is invalid keeps its unique values, and refuses `touch` and `persist`.
 */
export interface IndexedBucket<Output = unknown, Input = Output, Indexes = IndexDefinitions<Output>> extends Bucket<
  Output,
  Input
> {
  /** Like {@link Bucket.raw}. Its look-ups take the same values, and return the stored form. */
  readonly raw: IndexedBucket<Input, Input, Indexes>;
  /** Returns a unique index. It sends nothing. */
  index<Name extends UniqueIndexName<Indexes> & keyof Indexes>(
    name: Name,
  ): UniqueBucketIndex<Output, IndexValueOf<Indexes[Name]>>;
  /**
   * Returns an index. It sends nothing.
   *
   * @throws `bad-request` if the bucket declares no index of this name.
   */
  index<Name extends keyof Indexes & string>(name: Name): BucketIndex<Output, IndexValueOf<Indexes[Name]>>;
  /**
   * Makes the declared indexes match the records: writes missing entries and deletes stale ones. It is safe beside
   * writers and other calls of `reindex`, and can be repeated after a failure.
   *
   * @throws A {@link UniqueViolationError} at the end if records share a value of a unique index; an
   *   {@link InvalidValueError} at the first invalid record, unless the bucket's `onInvalid` is `skip` or a function;
   *   `too-large` with the reason `table-full` if the cluster has no room for an index.
   */
  reindex(options?: ReindexOptions): Promise<ReindexResult>;
}
