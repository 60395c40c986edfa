/**
 * The public interface of transactions.
 */
import type { Version } from '@kvorum/common';
import type { Bucket, BucketEntry } from '../buckets/buckets.ts';
import type { IndexedBucket, IndexValueOf, TransactionIndex, UniqueIndexName } from '../indexes/indexes.ts';
import type {
  Bytes,
  ExpiryOptions,
  GetResult,
  Guard,
  GuardOptions,
  MaybeLargeRedisValue,
  ServedBy,
} from '../../calls/key-value.ts';

/** A condition on a key. `{ version: 0 }` and `{ absent: true }` mean the same. */
export type Check<Value = Bytes> =
  | { readonly version: Version }
  | { readonly exists: true }
  | { readonly absent: true }
  | { readonly value: Value };

/** Options of a write within a transaction. */
export interface StepOptions extends ExpiryOptions {
  /** Refused: a guard applies to the whole transaction, so pass it to `commit` or `transaction`. */
  readonly guard?: never;
}

/** Options of `add` within a transaction. */
export interface CounterOptions extends StepOptions {
  /** The transaction rejects with `out-of-range`, and applies nothing, if the sum is below this bound. */
  readonly min?: number | bigint | undefined;
  /** The transaction rejects with `out-of-range`, and applies nothing, if the sum is above this bound. */
  readonly max?: number | bigint | undefined;
}

/** The state of a key within a transaction. An absent key has version 0 and no value. */
export interface KeyState extends MaybeLargeRedisValue {
  readonly key: Uint8Array;
  /** The key decoded as UTF-8. */
  readonly keyText: string;
  /** The version of the key's last write; 0 if the key is absent. */
  readonly version: Version;
  /**
   * The key's value; `undefined` if it is absent. For a failed check, it is also `undefined` once earlier values have
   * filled the reply (about 1 MiB).
   */
  readonly value: Uint8Array | undefined;
  /** The value decoded as UTF-8. */
  readonly text: string | undefined;
}

/** The result of one operation of an atomic commit. */
export type AtomicOperationResult =
  | { readonly type: 'put'; readonly version: Version }
  | { readonly type: 'delete'; readonly existed: boolean }
  /** `JSON.stringify` writes the counter as a string. */
  | { readonly type: 'add'; readonly value: bigint; readonly version: Version }
  | ({ readonly type: 'get' } & KeyState);

/** The result of an atomic commit. */
export type AtomicResult =
  | {
      readonly applied: true;
      /**
       * The new version of the first key that `put` or `add` names, and of all written keys in its partition. Keys in
       * other partitions have other versions, which are in `results`.
       */
      readonly version: Version;
      /** One result per operation, in order. Checks and guards have none. */
      readonly results: readonly AtomicOperationResult[];
      readonly served: ServedBy;
    }
  /** Nothing was written. `failed` has the current state of the key of each failed check. */
  | { readonly applied: false; readonly failed: readonly KeyState[]; readonly served: ServedBy };

/**
 * Collects checks and operations, and commits them all or nothing. Each method that adds a step copies its arguments
 * and returns the builder. It throws a `KvorumError` at once for an invalid argument, and `bad-request` after `commit`.
 */
export interface Atomic {
  /**
   * Requires a condition. All checks are evaluated before the first operation.
   *
   * @throws `bad-request` unless `check` has exactly one condition.
   */
  check(key: Bytes, check: Check): this;
  /** Requires that a fencing token still holds its lock; otherwise `commit` rejects with `lock-lost`. */
  guard(guard: Guard): this;
  /**
   * Sets the value of a key. Without `ttlMs`, `keepTtl` or `lease` the key no longer expires.
   *
   * @throws `too-large` if the key or value exceeds its limit.
   */
  put(key: Bytes, value: Bytes, options?: StepOptions): this;
  /**
   * Adds to a counter, like {@link Client.add}. The sum is in the `results` of the commit.
   *
   * @throws `bad-request` if `min` is above `max`.
   */
  add(key: Bytes, delta: number | bigint, options?: CounterOptions): this;
  /** Deletes a key. The `results` of the commit say whether it existed. */
  delete(key: Bytes): this;
  /** Reads a key as the preceding operations have left it. Its state is in the `results` of the commit. */
  get(key: Bytes): this;
  /**
   * Returns a view of this builder that takes the keys and values of a bucket.
   *
   * @throws `bad-request` if `bucket` is not a result of `client.bucket`.
   */
  in<Output, Input>(bucket: Bucket<Output, Input>): BucketAtomic<Input | Output>;
  /**
   * Executes the transaction exactly once. A failed check is not an error. A builder can be committed only once.
   *
   * @returns `applied: true` with one result per operation, or `applied: false` with the current state of each key
   *   whose check failed.
   * @throws `lock-lost`, `lease-expired`, `not-a-number`, `out-of-range`, `too-large` or `limit-exceeded`. Nothing was
   *   applied in these cases.
   */
  commit(options?: GuardOptions): Promise<AtomicResult>;
}

/**
 * Adds steps on the keys of one bucket to an {@link Atomic}. If the schema is asynchronous or the record is checked, an
 * invalid value makes `commit` reject instead of `put`.
 */
export interface BucketAtomic<Input> extends Pick<Atomic, 'in' | 'commit'> {
  /**
   * Requires a condition, like `Atomic.check`. A `{ value }` is compared as by {@link Bucket.cas}. A `put` of a
   * record whose version or value is checked changes it like {@link Bucket.update}, so the commit may first read it.
   *
   * @returns This view.
   * @throws `bad-request` unless `check` has exactly one condition; an {@link InvalidValueError} if its value cannot be
   *   encoded.
   */
  check(key: string, check: Check<Input>): this;
  /**
   * Sets the value of a key like {@link Bucket.put}, unless the record's version or value is checked.
   *
   * @returns This view.
   * @throws An {@link InvalidValueError} if `value` fails the codec or a synchronous schema.
   */
  put(key: string, value: Input, options?: StepOptions): this;
  /**
   * Deletes a key. The `results` of the commit say whether it existed.
   *
   * @returns This view.
   */
  delete(key: string): this;
}

/** A value that a transaction has read. After the transaction's own write, `version` is 0: the commit assigns it. */
export type TransactionRead = Omit<GetResult, 'served'>;

/**
 * The reads and buffered writes of one attempt of {@link Client.transaction}. Use it only while the body runs: once the
 * attempt is ready to commit, its reads and writes fail with `bad-request`.
 */
export interface Transaction {
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * Reads a key, including this transaction's earlier writes. The commit checks that the key has not changed.
   *
   * @returns The value and its version, or `undefined` if the key is absent.
   * @throws `not-a-number` if this transaction has added to the key, and its value is not a counter.
   */
  get(key: Bytes): Promise<TransactionRead | undefined>;
  /**
   * Sets the value of a key at commit. Later reads of this transaction see the value. Without `ttlMs`, `keepTtl` or
   * `lease` the key no longer expires.
   *
   * @throws `bad-request` or `too-large` at once for an invalid argument.
   */
  put(key: Bytes, value: Bytes, options?: StepOptions): void;
  /**
   * Adds to a counter at commit. It does not read the key, so concurrent additions do not conflict.
   *
   * @throws `bad-request` or `too-large` at once for an invalid argument. The commit checks the sum against its bounds.
   */
  add(key: Bytes, delta: number | bigint, options?: CounterOptions): void;
  /**
   * Deletes a key at commit. Later reads of this transaction find it absent.
   *
   * @throws `bad-request` or `too-large` at once for an invalid key.
   */
  delete(key: Bytes): void;
  /** Returns a view of this transaction that takes the keys and values of a bucket, and reads its unique indexes. */
  in<Output, Input, Indexes>(
    bucket: IndexedBucket<Output, Input, Indexes>,
  ): IndexedBucketTransaction<Output, Input, Indexes>;
  /**
   * Returns a view of this transaction that takes the keys and values of a bucket.
   *
   * @throws `bad-request` if `bucket` is not a result of `client.bucket`.
   */
  in<Output, Input>(bucket: Bucket<Output, Input>): BucketTransaction<Output, Input>;
}

/** Reads and writes the keys of one bucket within a {@link Transaction}. */
export interface BucketTransaction<Output, Input = Output> {
  /**
   * Reads a key like {@link Transaction.get}, and decodes its value.
   *
   * @returns The entry, or `undefined` if the key is absent.
   * @throws An {@link InvalidValueError} if the value fails the codec or schema.
   */
  get(key: string): Promise<BucketEntry<Output> | undefined>;
  /**
   * Sets the value of a key at commit. If the transaction has read the record, the put changes it like
   * {@link Bucket.update}. Otherwise it takes the schema's input, like {@link Bucket.put}.
   *
   * @throws An {@link InvalidValueError} at once if `value` fails the codec or a synchronous schema. An asynchronous
   *   schema, or a record that was read only outside the bucket, makes the transaction reject instead. It also throws
   *   this error if the transaction has read a number that the codec rounds, and the write replaces that key or
   *   contains the rounded number.
   */
  put(key: string, value: Input | Output, options?: StepOptions): void;
  /**
   * Deletes a key at commit. Later reads of this transaction find it absent.
   *
   * @throws `bad-request` or `too-large` at once for an invalid key.
   */
  delete(key: string): void;
}

/** A {@link BucketTransaction} of a bucket with indexes. The commit updates them. */
export interface IndexedBucketTransaction<Output, Input, Indexes> extends BucketTransaction<Output, Input> {
  /**
   * Returns a unique index. A transaction cannot read a range, and so cannot read any other index.
   *
   * @throws `bad-request` if the bucket declares no index of this name.
   */
  index<Name extends UniqueIndexName<Indexes> & keyof Indexes>(
    name: Name,
  ): TransactionIndex<Output, IndexValueOf<Indexes[Name]>>;
}

/**
 * Options of {@link Client.transaction}. `timeoutMs` limits all attempts together. Without it, each read and each
 * commit has the client's default timeout.
 */
export interface TransactionOptions extends Omit<GuardOptions, 'idempotencyKey' | 'isFirstAttempt'> {
  /** How many times the body may run before the call rejects with `conflict`; `Infinity` for no limit. Default: 100. */
  readonly attempts?: number | undefined;
}

/**
 * The part of {@link Client} that runs transactions. They are strictly serializable, and can name any keys and locks in
 * any partitions. A transaction within one partition is faster; keys with the same `{tag}` share a partition.
 */
export interface Transactions {
  /**
   * Starts a transaction that is sent in one request.
   *
   * @returns An empty builder, which sends nothing until `commit`.
   * @example
   * ```ts
   * const result = await client.atomic().check('ann', { absent: true }).put('ann', '1').add('users', 1).commit();
   * ```
   */
  atomic(): Atomic;
  /**
   * Runs `body`, and commits its writes if no key that it read has changed. Otherwise it runs `body` again after a
   * random pause, so `body` should have no other side effects. If `body` throws, nothing is written. A `body` that only
   * reads needs no right to write, and reads from a cluster snapshot after four conflicts.
   *
   * Reads that `body` leaves pending are awaited. If one of them fails, or a write follows the return of `body`, the
   * call rejects and nothing is written.
   *
   * `body` writes through `tx`. While an attempt runs, a write that `body` makes through this client, or one of its
   * namespaces or buckets, rejects with `bad-request`; see {@link Transactions.outsideTransaction}.
   *
   * @returns The return value of the attempt that committed.
   * @throws `conflict` after the last attempt; the errors of {@link Atomic.commit}; or what `body` threw. A commit with
   *   an unknown outcome is never retried.
   */
  transaction<Result>(
    body: (tx: Transaction) => Result | Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>;
  /**
   * Calls `work`, and lets it write through the client although the function of a transaction or of an update has
   * called it. Those writes are not part of the transaction: each attempt repeats them, and they stay if it fails.
   *
   * @returns The return value of `work`.
   * @throws `bad-request` unless `work` is a function; or what `work` threw.
   * @example
   * ```ts
   * await client.transaction(async (tx) => {
   *   await client.outsideTransaction(() => client.add('attempts', 1));
   *   tx.put('seat/7', 'sold');
   * });
   * ```
   */
  outsideTransaction<Result>(work: () => Result): Result;
}
