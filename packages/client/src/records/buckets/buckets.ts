/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The public interface of typed buckets.
 */
import type { KvorumError, Version } from '@kvorum/common';
import type { HistoryEntry, HistoryOptions, RevertOptions, RevertResult } from '../../calls/history-calls.ts';
import type {
  CallOptions,
  DeleteResult,
  GetManyOptions,
  GetOptions,
  GuardOptions,
  PutResult,
  RangeOptions,
  ScanOptions,
  ServedBy,
  WriteOptions,
} from '../../calls/key-value.ts';
import type {
  MirrorOptions,
  Watch,
  WatchKeyEvent,
  WatchStartOptions,
  WatchStatusEvent,
} from '../../coordination/watch/watch.ts';
import type { TouchResult, TtlResult } from '../../keys/writes/key-expiry.ts';
import type { DeletePrefixOptions, DeletePrefixResult } from '../../keys/writes/prefix-deletion.ts';
import type { Codec } from './codecs.ts';
import type { Deletion } from './deletion.ts';
import type { InvalidValueError } from './invalid-value-error.ts';
import type { MigrateOptions, MigrationProgress, MigrationStep } from './migrations.ts';
import type { StandardSchema } from './standard-schema.ts';

/** Options of {@link Client.bucket}. */
export interface BucketOptions<Value = unknown> {
  /** Converts between values and stored bytes. Default: `json()`. */
  readonly codec?: Codec<Value> | undefined;
  /** The TTL of each write that gives none of `ttlMs`, `keepTtl` and `lease`, also of an update. Default: none. */
  readonly ttlMs?: number | undefined;
  /**
   * What the scans of the bucket and of its indexes do with an invalid stored value: `throw` (default) ends the scan,
   * `skip` omits the key, and a function is called with the error before the key is omitted. Watches, mirrors and
   * `history` always continue, and call the function too. Reads of single keys always reject, so that an invalid value
   * is never mistaken for an absent one.
   */
  readonly onInvalid?: 'throw' | 'skip' | ((error: InvalidValueError) => void) | undefined;
}

/** Options of a bucket with a schema. */
export interface SchemaBucketOptions<Output, Input> extends BucketOptions<unknown> {
  /**
   * Validates each value before it is written and after it is read. The bucket stores the input with the defaults
   * that the schema filled in, and reads return the schema's output.
   */
  readonly schema: StandardSchema<Input, Output>;
}

/** A key of a bucket and its decoded value. */
export interface BucketEntry<Value> {
  /** The key without the bucket's prefix. */
  readonly key: string;
  /** The decoded value. With a schema, it is the schema's output. */
  readonly value: Value;
  /** The version of the key's last write. */
  readonly version: Version;
}

/** An entry that a server has returned. */
export interface BucketResult<Value> extends BucketEntry<Value> {
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/** A range of a bucket's keys, given without the bucket's prefix. */
export interface BucketRangeOptions extends RangeOptions {
  /** Selects the keys that start with this prefix, given without the bucket's own. */
  readonly prefix?: string | undefined;
  /** The lower bound, inclusive. */
  readonly from?: string | undefined;
  /** The upper bound, exclusive. */
  readonly to?: string | undefined;
}

/** Options of a bucket's `scan` and `keys`. Keys are given without the bucket's prefix. */
export interface BucketScanOptions extends ScanOptions {
  /** Selects the keys that start with this prefix, given without the bucket's own. */
  readonly prefix?: string | undefined;
  /** The lower bound, inclusive. */
  readonly from?: string | undefined;
  /** The upper bound, exclusive. */
  readonly to?: string | undefined;
  /** The last key of a previous scan. The scan resumes after it, in the direction of the scan. */
  readonly cursor?: string | undefined;
}

/** The option of `scan`, `page` and `count` that selects records by their content. */
export interface FilterOptions<Value> {
  /**
   * Selects the records for which it returns true; `limit` counts only those. It runs in the client, which reads every
   * record of the range. If it throws or returns a promise, the call fails with `bad-request` and the record's `key`.
   */
  readonly filter?: ((value: Value, key: string) => boolean) | undefined;
}

/** Options of `page`, besides those that select the records. */
export interface PageOptions {
  /** Returns the records in descending order. Default: false. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of records on the page, at least 1. Default: 100. */
  readonly limit?: number | undefined;
  /**
   * The maximum number of records to examine, including those that `filter` rejects or `onInvalid` skips. A page that
   * reaches it is short or empty, and has a cursor. Default with a filter: 1,000, or `limit` if that is greater.
   * Default without one: `Infinity`.
   */
  readonly maxExamined?: number | undefined;
  /**
   * The `cursor` of the previous page. The range and the direction must be the same as for that page.
   * Default, also for `null`: the first page.
   */
  readonly cursor?: string | null | undefined;
}

/** The result of `page`. */
export interface RecordPage<Value> {
  /** The records of this page, in order. */
  readonly records: BucketResult<Value>[];
  /**
   * The cursor of the next page, or `undefined` on the last page. It is safe to give to a browser: it is URL-safe,
   * shows no key or value, and works only for the same query on the same cluster.
   */
  readonly cursor: string | undefined;
}

/**
 * The condition of a bucket's `cas`. With a schema, `expected` may be its input or its output. Without one, it is
 * encoded and compared byte by byte, so the order of JSON properties matters. `undefined` and version 0 require an
 * absent key.
 */
export type BucketExpectation<Value> = { readonly expectedVersion: Version } | { readonly expected: Value | undefined };

/** The result of a bucket's `cas`. After a mismatch it has the key's current state; an absent key has version 0. */
export type BucketCasResult<Value> =
  | { readonly applied: true; readonly version: Version; readonly served: ServedBy }
  | {
      readonly applied: false;
      readonly version: Version;
      readonly value: Value | undefined;
      readonly served: ServedBy;
    };

/** Options of `Bucket.update`. `timeoutMs` limits the wait for earlier updates and all attempts together. */
export interface UpdateOptions extends Omit<WriteOptions, 'idempotencyKey' | 'isFirstAttempt'> {
  /** The maximum number of attempts, as for {@link Client.transaction}. */
  readonly attempts?: number | undefined;
}

/** Options of a bucket's `watch`: a key, a prefix, or neither for the whole bucket. */
export interface BucketWatchOptions extends WatchStartOptions {
  /** Selects one key, given without the bucket's prefix. */
  readonly key?: string | undefined;
  /** Selects the keys that start with this prefix, given without the bucket's own. */
  readonly prefix?: string | undefined;
}

/** An event of a bucket's watch. `invalid` takes the place of a `put` whose value fails the codec or schema. */
export type BucketEvent<Value> =
  | (Omit<WatchKeyEvent, 'key' | 'keyText'> & { readonly key: string } & (
        | { readonly type: 'put'; readonly value: Value; readonly isState: boolean }
        | { readonly type: 'invalid'; readonly error: InvalidValueError; readonly isState: boolean }
        | { readonly type: 'delete' | 'expired' }
      ))
  | WatchStatusEvent;

/** Options of a bucket's `history`: a key, a prefix, or neither for the whole bucket. */
export interface BucketHistoryOptions extends HistoryOptions {
  /** Selects one key, given without the bucket's prefix. */
  readonly key?: string | undefined;
  /** Selects the keys that start with this prefix, given without the bucket's own. */
  readonly prefix?: string | undefined;
}

/** A past change of a bucket's key. `invalid` takes the place of a `put` whose value fails the codec or schema. */
export type BucketHistoryEntry<Value> = Omit<
  HistoryEntry,
  'type' | 'key' | 'keyText' | 'value' | 'text' | 'previous'
> & {
  readonly key: string;
  /** What the change replaced, if the history has it. */
  readonly previous:
    | { readonly version: Version; readonly value: Value; readonly error?: undefined }
    | { readonly version: Version; readonly value?: undefined; readonly error: InvalidValueError }
    | undefined;
} & (
    | { readonly type: 'put'; readonly value: Value }
    | { readonly type: 'invalid'; readonly value?: undefined; readonly error: InvalidValueError }
    | { readonly type: 'delete' | 'expired'; readonly value?: undefined }
  );

/** A change of a bucket's mirror. */
export interface BucketChange<Value> {
  /** The kind of change. `invalid` is a write whose value fails the codec or schema. */
  readonly type: 'put' | 'delete' | 'expired' | 'invalid';
  /** The key without the bucket's prefix. */
  readonly key: string;
  /** The new entry; undefined if the key was removed, or its value is invalid. */
  readonly entry: BucketEntry<Value> | undefined;
  /** The former entry; undefined if the key is new, or its value was invalid. */
  readonly previous: BucketEntry<Value> | undefined;
}

/** A local copy of a bucket's valid entries. It has the guarantees of `Mirror`. */
export interface BucketMirror<Value> extends AsyncDisposable {
  /** Returns the entry of a key, or `undefined` if the key is absent or its value is invalid. Sends no request. */
  get(key: string): BucketEntry<Value> | undefined;
  /** Returns whether the local copy has a valid value for the key. */
  has(key: string): boolean;
  /** The number of keys with a valid value. */
  readonly size: number;
  /** Returns the current entries in byte order of their keys. */
  entries(): IterableIterator<[string, BucketEntry<Value>]>;
  /** The keys whose current value is invalid. The mirror's other methods treat them as absent. */
  readonly invalid: ReadonlyMap<string, InvalidValueError>;
  /** True while the copy may be out of date: during an outage or a reload, and once the mirror has ended. */
  readonly isStale: boolean;
  /**
   * Calls `listener` for each change, after the whole transaction or reload has been applied. Changes of one key that
   * follow each other faster than they are decoded are reported as one.
   *
   * @returns A function that removes the listener.
   */
  onChange(listener: (change: BucketChange<Value>) => void): () => void;
  /** Resolves when the mirror ends: with the error that ended it, or `undefined` if it was closed. */
  readonly closed: Promise<KvorumError | undefined>;
  /** Stops updating. The entries stay readable. */
  close(): Promise<void>;
}

/**
 * The keys under `NAME/`, with typed values. Reads return `Output` and writes take `Input`; they differ only if the
 * schema transforms values. Methods behave like those of {@link Client}, take keys without the prefix, and reject with
 * an {@link InvalidValueError} for a value that fails the codec or schema.
 * Reads omit the keys of nested buckets' indexes.
 *
 * A write of a record that you have read changes only what you changed: everything else, including the TTL, stays as
 * stored. Such a write also takes `Output`. If the change cannot be stored faithfully, the write rejects with an
 * {@link InvalidValueError}, and {@link Bucket.raw} can edit the stored form.
 */
export interface Bucket<Output = unknown, Input = Output> {
  /** The name given to `client.bucket`, which is the keys' prefix without the final slash. */
  readonly name: string;
  /**
   * The same bucket, with reads that skip the schema and so return the stored form. Its writes are validated and
   * indexed, and replace the whole value. Use it to change a transformed field, drop an unknown one, or repair an
   * invalid record, which need not have the type `Input`.
   *
   * @example
   * ```ts
   * await shows.raw.update('gig', (show) => show && { ...show, price: 6 });
   * ```
   */
  readonly raw: Bucket<Input, Input>;
  /**
   * Reads a key and decodes its value.
   *
   * @returns The entry, or `undefined` if the key is absent.
   * @throws An {@link InvalidValueError} if the stored value fails the codec or schema.
   */
  get(key: string, options?: GetOptions): Promise<BucketResult<Output> | undefined>;
  /**
   * Reads several keys like {@link Client.getMany}, and decodes their values.
   *
   * @returns One entry per key, in input order; `undefined` for an absent key.
   * @throws An {@link InvalidValueError} if any of the stored values fails the codec or schema.
   */
  getMany(keys: readonly string[], options?: GetManyOptions): Promise<(BucketResult<Output> | undefined)[]>;
  /**
   * Validates, encodes and writes a value. Without `ttlMs`, `keepTtl` or `lease`, the key gets the bucket's TTL, or
   * none if the bucket has none.
   *
   * @returns The key's new version.
   * @throws An {@link InvalidValueError} if `value` fails the codec or schema; the errors of {@link Client.put}.
   */
  put(key: string, value: Input, options?: WriteOptions): Promise<PutResult>;
  /**
   * Like {@link Bucket.put}, but writes only if the key is absent.
   *
   * @returns The key's version.
   * @throws `already-exists` if the key exists; the errors of {@link Bucket.put}.
   */
  create(key: string, value: Input, options?: WriteOptions): Promise<PutResult>;
  /**
   * Compare-and-swap: atomically writes `next` if the key matches `expectation`. A mismatch is not an error. Unless
   * the key is expected to be absent, the call changes the record like {@link Bucket.update}, and may first read it.
   * Without a schema, `expected` is compared by its encoded bytes, in which the order of properties matters.
   *
   * @returns `applied: true` with the new version, or `applied: false` with the key's current value and version.
   * @throws An {@link InvalidValueError} if `next` cannot be stored, if `expected` cannot be compared, or if the value
   *   found by a mismatch fails the codec or schema; the errors of {@link Client.cas}.
   */
  cas(
    key: string,
    expectation: BucketExpectation<Input | Output>,
    next: Input | Output,
    options?: WriteOptions,
  ): Promise<BucketCasResult<Output>>;
  /**
   * Replaces a value by a function of it, in a transaction; `change` runs again after a conflict. The key keeps its
   * TTL or lease, unless the options or the bucket set one; with `keepTtl`, that TTL applies only to a new key. A
   * client commits its updates of one key in call order; without `attempts`, `change` may receive the previous
   * update's result before that is committed. Every field that `change` leaves alone keeps its stored form.
   *
   * @param change - Returns the new value, or {@link DELETE} to delete the key. For an absent key it receives
   *   `undefined`, and may return `undefined` to leave the key absent.
   * @returns The new value, as a read would return it; `undefined` if the key is now absent.
   * @throws `bad-request` if `change` returns `undefined` for a key that exists; an {@link InvalidValueError} if the
   *   current or the new value fails the codec or schema, or if the change cannot be stored faithfully;
   *   `conflict` after the last attempt; or what `change` threw. Nothing was written in these cases.
   */
  update<Next extends Input | Output | Deletion | undefined>(
    key: string,
    change: (current: Output | undefined) => Next | Promise<Next>,
    options?: UpdateOptions,
  ): Promise<undefined extends Next ? Output | undefined : Deletion extends Next ? Output | undefined : Output>;
  /**
   * Deletes a key, even if its value is invalid. Deleting an absent key is not an error.
   *
   * @returns Whether the key existed.
   * @throws `lock-lost` if `guard` no longer holds its lock.
   */
  delete(key: string, options?: GuardOptions): Promise<DeleteResult>;
  /**
   * Makes a key expire `ttlMs` from now, in place of its current TTL or lease. Its value and version stay.
   *
   * @param ttlMs - Default: the bucket's TTL.
   * @returns Whether the key existed.
   * @throws `bad-request` for an invalid `ttlMs`, or if neither the call nor the bucket has one; `lock-lost` if `guard`
   *   no longer holds its lock.
   */
  touch(key: string, ttlMs?: number, options?: GuardOptions): Promise<TouchResult>;
  /**
   * Removes the TTL or lease of a key. Its value and version stay. A later `put` applies the bucket's TTL again.
   *
   * @returns Whether the key existed.
   * @throws `lock-lost` if `guard` no longer holds its lock.
   */
  persist(key: string, options?: GuardOptions): Promise<TouchResult>;
  /**
   * Reads the remaining lifetime of a key.
   *
   * @returns The key's version, its remaining time and its lease, or `undefined` if the key is absent.
   */
  ttl(key: string, options?: CallOptions): Promise<TtlResult | undefined>;
  /**
   * Iterates over the bucket's entries, like {@link Client.scan}. `limit` counts the entries returned, not the invalid
   * values skipped.
   *
   * @throws An {@link InvalidValueError} from the iterator at the first invalid value, unless the bucket's `onInvalid`
   *   is `skip` or a function.
   */
  scan(options?: BucketScanOptions & FilterOptions<Output>): AsyncIterableIterator<BucketResult<Output>>;
  /**
   * Reads one page of what `scan` returns, and a cursor for the next page.
   *
   * @throws `bad-cursor` for a cursor that this query has not returned.
   */
  page(options?: BucketRangeOptions & PageOptions & FilterOptions<Output>): Promise<RecordPage<Output>>;
  /** Iterates over the bucket's keys. It reads no values, so it includes the keys whose values are invalid. */
  keys(options?: BucketScanOptions): AsyncIterableIterator<Omit<BucketResult<Output>, 'value'>>;
  /** Counts what `keys` returns. With a `filter`, it reads the values, and counts what `scan` returns. */
  count(options?: BucketRangeOptions & FilterOptions<Output>): Promise<number>;
  /**
   * Iterates over the retained changes, newest first. It continues past invalid values, such as those of an earlier
   * schema.
   *
   * @throws The iterator throws `bad-request` if both `key` and `prefix` are given, and `bad-cursor` if `cursor` is
   *   malformed or belongs to another key or prefix.
   */
  history(options?: BucketHistoryOptions): AsyncIterableIterator<BucketHistoryEntry<Output>>;
  /**
   * Writes the value of an earlier version again, like {@link Client.revert}, unless that value is invalid now. An
   * absent key gets the bucket's TTL only if the history cannot restore the value's own.
   *
   * @returns The kind and the version of the new change.
   * @throws An {@link InvalidValueError} if the earlier value fails the codec or schema; `not-in-history` if the
   *   version is not retained or has expired; `conflict` if the key changes meanwhile.
   */
  revert(key: string, version: Version, options?: RevertOptions): Promise<RevertResult>;
  /**
   * Deletes every key of the bucket in batches, like {@link Client.deletePrefix}. It is not atomic.
   *
   * @returns The number of deleted keys, as `deleted`.
   * @throws The errors of {@link Client.deletePrefix}. Once a key has been deleted, their outcome is `unknown`.
   */
  clear(options?: Omit<DeletePrefixOptions, 'all'>): Promise<DeletePrefixResult>;
  /**
   * Passes each record through each named step, in the order given, once for all calls and instances. The store keeps
   * the progress, so a call resumes where another has stopped. Other writers carry on, so a step must leave a record of
   * the new shape alone. The last step's result is validated and indexed, and keeps the record's TTL.
   *
   * @returns What this call has done, once every step has passed every record.
   * @throws An {@link InvalidValueError} for the first record that cannot be decoded, for which a step fails, or whose
   *   result is invalid; a {@link UniqueViolationError}. The records before it are migrated.
   * @example
   * ```ts
   * await orders.migrate({ 'add-cents': (order) => ({ cents: order.price * 100, ...order }) });
   * ```
   */
  migrate(steps: Readonly<Record<string, MigrationStep>>, options?: MigrateOptions): Promise<MigrationProgress>;
  /**
   * Watches a key, a prefix or the whole bucket, like {@link Client.watch}. A value that fails the codec or schema
   * yields an `invalid` event, and the watch continues.
   *
   * @returns The open watch, whose events have decoded values.
   * @throws `bad-request` at once if both `key` and `prefix` are given; the errors of {@link Client.watch}.
   */
  watch(options?: BucketWatchOptions): Watch<BucketEvent<Output>>;
  /**
   * Loads the bucket's entries into memory and keeps them up to date.
   *
   * @returns The mirror, once it is loaded. Its `invalid` lists the keys whose values fail the codec or schema.
   * @throws `unavailable` if loading makes no progress for `timeoutMs`; the errors of {@link Client.watch}.
   */
  mirror(options?: MirrorOptions): Promise<BucketMirror<Output>>;
}
