/** The types of the calls that read past changes and revert them. */
import type { Version } from '@kvorum/common';
import type { Bytes, CallOptions, IdempotencyOptions, MaybeLargeRedisValue, ServedBy } from './key-value.ts';

/** Options of `history`. Give either `key` or `prefix`. */
export interface HistoryOptions extends CallOptions {
  /** Selects one key. */
  readonly key?: Bytes | undefined;
  /** Selects the keys that start with this prefix. The empty prefix selects all keys. */
  readonly prefix?: Bytes | undefined;
  /** Omits the changes before this time, as measured by the servers' clocks. */
  readonly since?: Date | undefined;
  /** The maximum number of changes to return. Default: no limit. */
  readonly limit?: number | undefined;
  /** Continues after the entry that had this `cursor`. */
  readonly cursor?: string | undefined;
}

/** One past change of a key. */
export interface HistoryEntry extends MaybeLargeRedisValue {
  readonly type: 'put' | 'delete' | 'expired';
  readonly key: Uint8Array;
  /** The key decoded as UTF-8 on access. */
  readonly keyText: string;
  /** The version that a put gave the key, or the revision at which the key was removed. `revert` takes either. */
  readonly version: Version;
  /**
   * When the change was made, by the servers' clocks. All changes of a transaction have the same time. Within a
   * partition, `version` gives the order.
   */
  readonly time: Date;
  /**
   * The id that all changes of a transaction share. A single write has one of its own. Undefined before cluster version
   * 4.
   */
  readonly transaction: string | undefined;
  /** The name of the access token that made the change. Undefined without a token, and for an expiry. */
  readonly author: string | undefined;
  /** The value that a put wrote; `undefined` for a deletion or an expiry. */
  readonly value: Uint8Array | undefined;
  /** The value decoded as UTF-8 on access. */
  readonly text: string | undefined;
  /** The TTL that a put was written with. */
  readonly ttlMs: number | undefined;
  /**
   * The version and value that the change replaced. It is `undefined` if the key was absent, if `isPreviousMissing` is
   * true, and for most changes before cluster version 4.
   */
  readonly previous:
    | (MaybeLargeRedisValue & { readonly version: Version; readonly value: Uint8Array; readonly text: string })
    | undefined;
  /**
   * True if the history recorded neither the replaced value nor whether the key existed. An earlier entry of the key
   * may have that value. Always false for a change before cluster version 4.
   */
  readonly isPreviousMissing: boolean;
  /**
   * The entry's position in the history. Pass it as `cursor`, with the same key or prefix, to get the entries after
   * this one.
   */
  readonly cursor: string;
}

/** Options of `revert`. */
export interface RevertOptions extends CallOptions, IdempotencyOptions {
  /**
   * The version that the key must still have; 0 if it must be absent. Default: the version that it has when the call
   * begins.
   */
  readonly expectedVersion?: Version | undefined;
  /**
   * If true, the key gets the TTL that the version was written with, counted from now, in place of the version's
   * deadline. This also revives a version that has expired, or whose leased key is gone.
   */
  readonly restoreTtl?: boolean | undefined;
}

/** The result of `revert`. */
export interface RevertResult {
  /** The kind of the new change: `delete` if the version that was reverted to is a deletion or an expiry. */
  readonly type: 'put' | 'delete';
  /** The version of the new change. */
  readonly version: Version;
  /**
   * Present if the earlier version had a TTL that the history cannot restore, as for a change before cluster version 8.
   * The key has then kept its present TTL or lease.
   */
  readonly isDeadlineUnknown?: true;
  /** Present if the earlier version had a TTL, and the key now has none. */
  readonly isTtlLost?: true;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/** Options of `revertPrefix`. Give either `to` or `plan`. `timeoutMs` applies to each page and each transaction. */
export interface RevertPrefixOptions extends CallOptions {
  /**
   * The moment to revert to: a `Date`, a time with a zone such as `2030-01-31T09:00:00Z`, or a duration before now such
   * as `10m`.
   */
  readonly to?: Date | string | undefined;
  /** The `plan` of a preview or of an interrupted revert, for the same prefix. */
  readonly plan?: string | undefined;
  /** Once the `current` values in `keys` reach this size, further keys are listed without theirs. @internal */
  readonly currentBytesMax?: number | undefined;
  /** If true, the call only previews the revert and writes nothing. */
  readonly dryRun?: boolean | undefined;
  /**
   * Gives each restored key the TTL that its value was written with, counted from now, in place of the value's
   * deadline. This also revives the values that have expired. A `plan` includes this option.
   */
  readonly restoreTtl?: boolean | undefined;
  /** Allows the empty prefix, which reverts every key. */
  readonly all?: boolean | undefined;
  /**
   * Leaves out the partitions whose history no longer reaches back to the moment, instead of failing. A transaction
   * across partitions may then be undone in part. A `plan` includes this option.
   */
  readonly partial?: boolean | undefined;
  /**
   * Called for each key that is reverted or skipped; in a preview, for each that would be. The revert awaits a returned
   * promise.
   */
  readonly onKey?: ((key: RevertedKey) => unknown) | undefined;
  /** Called once the plan is fixed, and after each transaction. */
  readonly onProgress?: ((progress: RevertProgress) => unknown) | undefined;
}

/** A key that `revertPrefix` restores, deletes or skips. */
export interface RevertedKey extends MaybeLargeRedisValue {
  readonly key: Uint8Array;
  /** The key decoded as UTF-8 on access. */
  readonly keyText: string;
  /** What the revert does: restores the earlier value, deletes a key created since, or skips the key for `reason`. */
  readonly action: 'restore' | 'delete' | 'skip';
  /** The value that a restored key gets. */
  readonly value: Uint8Array | undefined;
  /** The value decoded as UTF-8 on access. */
  readonly text: string | undefined;
  /** In a dry run, the value that the key has now. Absent if it has none or a large Redis value, or is skipped. */
  readonly current?: Uint8Array;
  /** Set instead of `current` beyond `currentBytesMax`, and for a large Redis value. @internal */
  readonly isCurrentOmitted?: true;
  /**
   * Why the key is skipped.
   *
   * - `changed`: the key has changed since the preview.
   * - `missing`: the history lacks the value that the key had at the moment.
   * - `expired`: that value is past its deadline. `restoreTtl` revives it.
   * - `leased`: the key had a lease at the moment, and has been removed since.
   * - `excluded`: the key's prefix is excluded from the history.
   */
  readonly reason: 'changed' | 'missing' | 'expired' | 'leased' | 'excluded' | undefined;
}

/**
 * The progress of `revertPrefix`. The counts cover this call only, and omit keys that are already in their target
 * state.
 */
export interface RevertProgress {
  /** The moment that the keys are reverted to. */
  readonly to: Date;
  /**
   * An opaque string that records the moment, `restoreTtl` and the state that was previewed. Any client of the cluster
   * can pass it as `plan`.
   */
  readonly plan: string;
  /** The number of keys that got their earlier value back; in a preview, that would. */
  readonly restored: number;
  /** The number of keys that were deleted; in a preview, that would be. */
  readonly deleted: number;
  /** The number of keys that were skipped; in a preview, that would be. */
  readonly skipped: number;
}

/** The result of `revertPrefix`, or of its preview. */
export interface RevertPrefixResult extends RevertProgress {
  /**
   * The number of restored keys whose TTL the history cannot restore, as for changes before cluster version 8. They
   * keep their present TTL or lease. Present unless it is 0.
   */
  readonly withoutDeadline?: number;
  /** The number of restored keys that had a TTL at the moment, and come back without one. Present unless it is 0. */
  readonly withoutTtl?: number;
  /** Whether all writes fit into one transaction. */
  readonly isAtomic: boolean;
  /**
   * The first 100 keys that are restored or deleted, or fewer if the restored values exceed 1 MiB. `onKey` gets all.
   * The keys of indexes come last.
   */
  readonly keys: readonly RevertedKey[];
  /** The first 100 keys that are skipped. */
  readonly skippedKeys: readonly RevertedKey[];
  /**
   * The prefixes whose changes the history lacks, decoded as UTF-8. Their keys are left as they are, and most are not
   * counted.
   */
  readonly excluded: readonly string[];
  /** With `partial`, the partitions that are left out. Their keys stay as they are, and are not counted. */
  readonly skippedPartitions?: readonly number[];
}

/** The part of `Client` that reads past changes and reverts them. */
export interface History {
  /**
   * Iterates over the retained changes of a key or prefix, newest first. Partitions are merged by time. `timeoutMs`
   * applies to each page.
   *
   * @throws The iterator throws `bad-request` unless exactly one of `key` and `prefix` is given, and `bad-cursor` if
   *   `cursor` is malformed or belongs to another key or prefix.
   * @example
   * ```ts
   * for await (const { version, time, author, text } of client.history({ key: 'config/limit' }))
   *   console.log(version, time, author, text);
   * ```
   */
  history(options: HistoryOptions): AsyncIterableIterator<HistoryEntry>;
  /**
   * Writes the value of an earlier version again, by compare-and-swap, or deletes the key if that version is a removal.
   * The value regains the deadline that it had when it was replaced, and a permanent value is permanent again.
   *
   * @returns The kind and the version of the new change.
   * @throws `not-in-history` if the version is not retained, or has expired by now; `conflict` if the key changes
   *   meanwhile.
   */
  revert(key: Bytes, version: Version, options?: RevertOptions): Promise<RevertResult>;
  /**
   * Gives the keys under a prefix the values that they had at a moment, and deletes the keys created since. Each
   * value regains the deadline that it had when it was replaced. The revert skips and reports the keys that it cannot
   * restore, those that have expired by now, and those that change after the preview. It is atomic if all its writes
   * fit into one transaction.
   *
   * @returns The `plan`, the numbers of restored, deleted and skipped keys, and the first of those keys.
   * @throws `not-in-history` for a moment before the retained history. Once a key may have been written, every error
   *   has the outcome `unknown`, and a call with the same `plan` continues the revert.
   * @example
   * ```ts
   * const { plan, keys } = await client.revertPrefix('config/', { to: '10m', dryRun: true });
   * await client.revertPrefix('config/', { plan });
   * ```
   */
  revertPrefix(prefix: Bytes, options: RevertPrefixOptions): Promise<RevertPrefixResult>;
}
