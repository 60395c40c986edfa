/** The types of the calls that read a key's past changes, revert them, and set how many the cluster keeps. */
import type { Version } from '@kvorum/common';
import type { ClusterOptions } from '../cluster/cluster.ts';
import type { Bytes, CallOptions, IdempotencyOptions, ServedBy } from '../key-value.ts';

/** Names either a key or a prefix. */
export interface HistoryOptions extends CallOptions {
  readonly key?: Bytes | undefined;
  /** The empty prefix selects all keys. */
  readonly prefix?: Bytes | undefined;
  /** Leaves out earlier changes, by the servers' clocks. */
  readonly since?: Date | undefined;
  /** The most changes to return. Default: all. */
  readonly limit?: number | undefined;
  /** Continues after the entry that had this `cursor`. */
  readonly cursor?: string | undefined;
}

/** One past change of a key. */
export interface HistoryEntry {
  readonly type: 'put' | 'delete' | 'expired';
  readonly key: Uint8Array;
  /** The key decoded as UTF-8 on access. */
  readonly keyText: string;
  /** The version that a put gave the key, or the revision at which the key was removed. `revert` takes either. */
  readonly version: Version;
  /** By the clock of the partition's leader. Within a partition, `version` gives the order. */
  readonly time: Date;
  /** The name of the access token that made the change. Undefined without a token, and for an expiry. */
  readonly author: string | undefined;
  /** Only a put has one. */
  readonly value: Uint8Array | undefined;
  /** The value decoded as UTF-8 on access. */
  readonly text: string | undefined;
  /** What the change replaced, if the key existed and has a prefix in {@link HistorySettings.keepPrevious}. */
  readonly previous: { readonly version: Version; readonly value: Uint8Array; readonly text: string } | undefined;
  /** Pass it as `cursor`, with the same key or prefix, to get the entries after this one. */
  readonly cursor: string;
}

export interface RevertOptions extends CallOptions, IdempotencyOptions {
  /** The version that the key must still have; 0 if it must be absent. Default: the version that it has when the call begins. */
  readonly expectedVersion?: Version | undefined;
}

export interface RevertResult {
  /** `delete` if the version that was reverted to is a deletion or an expiry. */
  readonly type: 'put' | 'delete';
  /** The version of the new change. */
  readonly version: Version;
  readonly served: ServedBy;
}

export interface History {
  /**
   * Iterates over the retained changes of a key or prefix, newest first. Partitions are merged by time. `timeoutMs` applies to each page.
   *
   * @example
   * for await (const { version, time, author, text } of client.history({ key: 'config/limit' }))
   *   console.log(version, time, author, text);
   */
  history(options: HistoryOptions): AsyncIterableIterator<HistoryEntry>;
  /**
   * Writes the value of an earlier version again, by compare-and-swap, or deletes the key if that version is a removal. The key keeps
   * its present TTL or lease. Rejects with `not-in-history` if the version is not retained, and with `conflict` if the key changes meanwhile.
   */
  revert(key: Bytes, version: Version, options?: RevertOptions): Promise<RevertResult>;
}

/** The settings to change. The others stay as they are. */
export interface HistoryChange {
  /** `false` stops recording, and drops the history. */
  readonly enabled?: boolean | undefined;
  /** How long a change is kept. */
  readonly ageMs?: number | undefined;
  /** The size for all partitions together, at least 1 MiB. Each has an equal share. */
  readonly bytes?: number | undefined;
  /** Under these prefixes a change also keeps the value that it replaces, which costs each write a read. Replaces the former list. */
  readonly keepPrevious?: readonly Bytes[] | undefined;
}

export interface HistorySettings {
  readonly enabled: boolean;
  readonly ageMs: number;
  readonly bytes: number;
  /** The prefixes, decoded as UTF-8. */
  readonly keepPrevious: readonly string[];
  /** What all partitions keep now, counting each once. */
  readonly retainedBytes: number;
  /** False if the partitions' settings differ, because a change was interrupted. Repeat that change. */
  readonly isUniform: boolean;
}

/** These calls need the role admin. One that fails may have reached some partitions, and is safe to repeat. */
export interface HistoryAdministration {
  /** Changes how much history the cluster keeps. With `{}`, it only returns the settings. */
  setHistory(change: HistoryChange, options?: ClusterOptions): Promise<HistorySettings>;
  /** Drops all past changes at once. Recording goes on. */
  purgeHistory(options?: ClusterOptions): Promise<HistorySettings>;
}
