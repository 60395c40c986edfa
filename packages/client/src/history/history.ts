/** The types of the calls that set how many past changes the cluster keeps, and purge them. */
import type { ClusterOptions } from '../cluster/cluster.ts';
import type { PurgeHolder, PurgeOptions } from './purge.ts';
import type { Bytes } from '../calls/key-value.ts';

/** The settings to change. The others stay as they are. */
export interface HistoryChange<Size extends number | string = number> {
  /** `false` stops recording, and drops the history. */
  readonly enabled?: boolean | undefined;
  /** How long a change is kept, in milliseconds. */
  readonly ageMs?: number | undefined;
  /**
   * The size limit for all partitions together, at least 1 MiB. Each partition has an equal share. `setHistory` takes a
   * number of bytes, or a size such as `'4G'`.
   */
  readonly bytes?: Size | undefined;
  /**
   * Under these prefixes, a Redis collection stays one value up to 1 MiB, so that it can be reverted. Replaces the
   * current list.
   */
  readonly keepPrevious?: readonly Bytes[] | undefined;
  /** The changes under these prefixes are not recorded. Replaces the current list. */
  readonly exclude?: readonly Bytes[] | undefined;
}

/** The retention settings of the history, and its current size. */
export interface HistorySettings {
  /** Whether changes are recorded. */
  readonly enabled: boolean;
  /** How long a change is kept, in milliseconds. */
  readonly ageMs: number;
  /** The size limit for all partitions together. */
  readonly bytes: number;
  /** The prefixes under which Redis collections stay one value, decoded as UTF-8. */
  readonly keepPrevious: readonly string[];
  /** The prefixes whose changes are not recorded, decoded as UTF-8. */
  readonly exclude: readonly string[];
  /** The current size of the history in all partitions, counting one replica of each. */
  readonly retainedBytes: number;
  /**
   * The time until the hold of a running or interrupted revert lapses; 0 without one. Until then, the history may
   * exceed `ageMs` and `bytes`.
   */
  readonly heldForMs: number;
  /** False if the partitions' settings differ, because a change was interrupted. Repeat that change. */
  readonly isUniform: boolean;
}

/** The result of `purgeHistory`. */
export interface PurgeResult extends HistorySettings {
  /**
   * What may still hold the purged values. Empty if the values are erased on all nodes. Absent with `wait: false`.
   */
  readonly holders?: readonly PurgeHolder[];
}

/**
 * The history's part of `client.cluster`. These calls need the role admin. One that fails may have reached some
 * partitions, and is safe to repeat.
 */
export interface HistoryAdministration {
  /**
   * Changes how much history the cluster keeps. With `{}`, it only returns the settings.
   *
   * @returns The settings after the change.
   * @throws `bad-request` for an unknown or invalid setting, such as an empty prefix in `exclude`.
   */
  setHistory(change: HistoryChange<number | string>, options?: ClusterOptions): Promise<HistorySettings>;
  /**
   * Drops the past changes of a key, a prefix or all keys at once, and waits until the nodes have erased their values
   * from the files. The past index entries of those keys go too, and so do the names of the deleted keys. The current
   * values stay, and recording continues.
   *
   * @returns The history's settings and size after the purge, and what may still hold the values.
   * @throws `bad-request` if both `key` and `prefix` are given, or if either is empty or explicitly `undefined`.
   * @example
   * ```ts
   * await client.put('db/password', 'redacted');
   * const { holders } = await client.cluster.purgeHistory({ key: 'db/password' });
   * ```
   */
  purgeHistory(options?: PurgeOptions): Promise<PurgeResult>;
}
