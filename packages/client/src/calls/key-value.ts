/**
 * The public options and results of reads and writes.
 */
import type { GroupId, Idempotency, Served, Version } from '@kvorum/common';
import type { Fallback, ReadLevel } from '../core/index.ts';

/** A key or value. A string stands for its UTF-8 encoding. */
export type Bytes = string | Uint8Array;

/** Options of a single operation. */
export interface CallOptions {
  /**
   * Cancels the operation. It rejects with the code `cancelled` and the signal's reason as `cause`. A write that was
   * already sent has the outcome `unknown`.
   */
  readonly signal?: AbortSignal | undefined;
  /** The timeout in milliseconds, including retries; `Infinity` for none. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Called with the serving node and revision of each reply, including a read of an absent key. */
  readonly onServed?: ((served: ServedBy) => void) | undefined;
}

/** A lock's name and a fencing token. A held lock is a guard. */
export interface Guard {
  readonly name: Bytes;
  readonly token: number;
}

/**
 * The lifetime of a written key. Give at most one of these options. Only `add` and `update` take `ttlMs` together with
 * `keepTtl`: a new key then gets the TTL, and an existing key keeps its expiry.
 */
export interface ExpiryOptions {
  /** Deletes the key this many milliseconds after the write, from 100 ms to 10,000 years. */
  readonly ttlMs?: number | undefined;
  /** Keeps the key's current TTL or lease. Default: true for `add`; false for `put` and `cas`, which clear them. */
  readonly keepTtl?: boolean | undefined;
  /** A lease or its id. The key is deleted when the lease ends. */
  readonly lease?: { readonly id: string } | string | undefined;
}

/** Options of a write that can be repeated safely. */
export interface IdempotencyOptions {
  /**
   * Identifies one write: a key from `createIdempotencyKey`, or an id of your own, which means
   * `idempotencyKeyFrom(id)`. Calls with the same key, arguments and access token apply the write only once, and all
   * get the same result. Five minutes after its creation, a key from `createIdempotencyKey` is refused with
   * `idempotency-expired`. Needs a protocol with a log.
   */
  readonly idempotencyKey?: string | undefined;
  /** Whether no other call has used `idempotencyKey`, so that this one may retry for its whole timeout. @internal */
  readonly isFirstAttempt?: boolean | undefined;
  /** The digests of a key, in place of `idempotencyKey`. @internal */
  readonly idempotency?: Idempotency | undefined;
}

/** Options of a write that a lock may guard. */
export interface GuardOptions extends CallOptions, IdempotencyOptions {
  /**
   * Applies the write only while this fencing token holds the lock; otherwise the write rejects with `lock-lost`. Any
   * lock can guard any key. An explicit `undefined`, as from a failed `tryAcquire`, is refused with `bad-request`; omit
   * the option to write without a guard.
   */
  readonly guard?: Guard;
}

/** Options of `put`, `cas` and `add`. */
export interface WriteOptions extends GuardOptions, ExpiryOptions {}

/** Options of a read. */
export interface GetOptions extends CallOptions {
  /**
   * The consistency level. The leader serves `linearizable`; any member of the key's group serves the other levels.
   * Weaker levels have lower latency and usually remain available without a leader. Default: `linearizable`.
   */
  readonly level?: ReadLevel | undefined;
  /**
   * The action to take when the member lags too far behind to serve `level` in time. Not allowed with `linearizable`.
   *
   * - `leader` (default): read from the leader.
   * - `refuse`: reject with the code `behind`.
   * - `weaker`: try the leader; if that fails, return a member's current state, after about 500 ms and at the latest
   *   after half of `timeoutMs`. `served.level` is then `eventual`.
   */
  readonly fallback?: Fallback | undefined;
}

/** Options of `getMany`. */
export interface GetManyOptions extends GetOptions {
  /**
   * Whether to return the values that all keys had at one instant during the call, even across partitions. That needs
   * only the right to read. `false` reads each key separately, which is faster across partitions but can show part of a
   * transaction. `true` allows no `level` other than `linearizable`. Default: one instant for a linearizable `getMany`,
   * except under a protocol of the lab; false for the reads of an index.
   */
  readonly snapshot?: boolean | undefined;
}

/** A range of keys in byte order. The conditions combine; without any, the range covers all keys. */
export interface RangeOptions extends GetOptions {
  /** Selects the keys that start with this prefix. */
  readonly prefix?: Bytes | undefined;
  /** The lower bound, inclusive. */
  readonly from?: Bytes | undefined;
  /** The upper bound, exclusive. */
  readonly to?: Bytes | undefined;
  /**
   * If true, reads from a cluster snapshot: all partitions at one instant, so the result never holds part of a
   * transaction. It allows no `level` other than `linearizable`. Opening the snapshot pauses writers briefly. The read
   * rejects with `snapshot-expired` if the consumer takes no key for a minute, after six hours, or if a node that holds
   * the snapshot stops or becomes unreachable. Default: false.
   */
  readonly snapshot?: boolean | undefined;
}

/** Options of `scan` and `keys`. */
export interface ScanOptions extends RangeOptions {
  /**
   * Returns keys in descending order. `from` stays the lower bound, and the scan rejects with `bad-request` if it is
   * above `to`. Default: false.
   */
  readonly reverse?: boolean | undefined;
  /** The maximum number of keys to return. Default: no limit. */
  readonly limit?: number | undefined;
  /** The last key of a previous scan. The scan resumes after it, in the direction of the scan. */
  readonly cursor?: Bytes | undefined;
}

/** The node that served an operation, the operation's position in the group's order, and its consistency level. */
export interface ServedBy extends Served {
  /** The replication group that served the operation. */
  readonly group: GroupId;
  /**
   * The consistency level that the result has. After a fallback it differs from the requested one: `linearizable` if
   * the leader answered, `eventual` if a lagging member did.
   */
  readonly level: Exclude<ReadLevel, 'linearizable:any'>;
}

/** The value of an existing key. */
export interface GetResult {
  /** The stored bytes. They are a copy, which the caller may modify. */
  readonly value: Uint8Array;
  /** The value decoded as UTF-8. Invalid sequences become U+FFFD; use `value` for binary data. */
  readonly text: string;
  /** The version of the key's last write. */
  readonly version: Version;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/** A key returned by `keys`. */
export interface KeyResult {
  readonly key: Uint8Array;
  /** The key decoded as UTF-8. Invalid sequences become U+FFFD. */
  readonly keyText: string;
  /** The version of the key's last write. */
  readonly version: Version;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/** An entry that can stand for a large collection or string of the Redis port. */
export interface MaybeLargeRedisValue {
  /** Set if only the Redis port can read the value. Reading `value` or `text` then throws `unsupported`. */
  readonly isLargeRedisValue?: true;
}

/** A key and its value, returned by `scan`. */
export interface ScanResult extends GetResult, KeyResult, MaybeLargeRedisValue {
  /** The key's remaining TTL or its lease in the cluster snapshot, if it has either. @internal */
  readonly lifetime?: { readonly expiresInMs: number | undefined; readonly lease: number | undefined };
}

/** The result of `put`. */
export interface PutResult {
  /** The key's new version. */
  readonly version: Version;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/**
 * The condition of a `cas`: the current value, or the current version. To require an absent key, pass `undefined` or
 * `null` as `expected`, or 0 as `expectedVersion`.
 */
export type Expectation = { readonly expected: Bytes | undefined | null } | { readonly expectedVersion: Version };

/** The result of `cas`. If `applied` is true, `version` is the key's new version. */
export type CasResult =
  | { readonly applied: true; readonly version: Version; readonly served: ServedBy }
  /** Nothing was written. Carries the key's current state; an absent key has version 0 and no value. */
  | {
      readonly applied: false;
      readonly version: Version;
      readonly value: Uint8Array | undefined;
      /** The value as UTF-8, as in {@link GetResult}. */
      readonly text: string | undefined;
      /** See {@link MaybeLargeRedisValue}. */
      readonly isLargeRedisValue?: true;
      readonly served: ServedBy;
    };

/** The result of `add`. */
export interface AddResult {
  /** The counter after the addition. `JSON.stringify` writes it as a string. */
  readonly value: bigint;
  /** The key's new version. */
  readonly version: Version;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/** The result of `delete`. */
export interface DeleteResult {
  /** False if the key was already absent. */
  readonly existed: boolean;
  /** The revision of the deletion; 0 if the key was already absent. */
  readonly version: Version;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}
