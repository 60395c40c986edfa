/// <reference lib="esnext.disposable" preserve="true" />
/**
 * What a program sees of Kvorum: the client's interface and how to get one.
 */
import type { Address, GroupId, Layout, NodeId, Served, Version } from '@kvorum/common';
import type { BackupOptions } from './backup.ts';
import type { Verification } from './verify.ts';
import type { ConnectionEvent, Fallback, ReadLevel } from '../core/index.ts';
import type { FinalizeResult } from './finalize.ts';
import type { NodeStatus } from './node-status.ts';

/** A key or value. A string stands for its UTF-8 encoding. */
export type Bytes = string | Uint8Array;

export interface ConnectOptions {
  /** Nodes to start from, "HOST:PORT"; any node of the cluster will do. Default: 127.0.0.1:45678. */
  readonly servers?: string | readonly string[];
  /** How long `connect` and each operation may take unless the call says otherwise. Default: 5000. */
  readonly timeoutMs?: number;
  /** The port of this machine that connections leave from. Default: any. */
  readonly localPort?: number | undefined;
  /** When every server definitely refuses connections, stop waiting after this long. Default: `timeoutMs`. */
  readonly giveUpRefusedMs?: number;
  readonly signal?: AbortSignal;
  /** A token of another client's session: reads at the level 'session' see what that one had written and read. */
  readonly after?: string | undefined;
}

export interface CallOptions {
  /**
   * Cancels the operation: it rejects with the code 'cancelled', and the signal's reason as `cause` (an AbortError unless
   * you gave another). A write that was already sent then has the outcome 'unknown'.
   */
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
  /** Told who answered, also where the result is only "absent". */
  readonly onServed?: ((served: ServedBy) => void) | undefined;
}

export interface GetOptions extends CallOptions {
  /**
   * What the read promises. The weaker ones are answered by any member of the key's group, sooner, and mostly also where no
   * leader can be reached. Default: 'linearizable'.
   */
  readonly level?: ReadLevel | undefined;
  /**
   * What follows when a member has not applied in time what the read must see: the leader is asked (`leader`, the default), or the
   * read fails with the code `behind` (`refuse`). With `weaker` the leader is asked, too, and where that does not help the read
   * gets what a member has, after half a second, or half of its `timeoutMs` at the latest: `served.level` is `eventual` then.
   */
  readonly fallback?: Fallback | undefined;
}

/** Which keys, in byte order; all of them unless it says less. */
export interface RangeOptions extends GetOptions {
  /** Those that begin with it. */
  readonly prefix?: Bytes | undefined;
  /** From this key on, if there is such a key. */
  readonly from?: Bytes | undefined;
  /** Up to this key, which is not one of them. */
  readonly to?: Bytes | undefined;
}

export interface ScanOptions extends RangeOptions {
  /** The last one first. */
  readonly reverse?: boolean | undefined;
  /** How many at most. Default: all. */
  readonly limit?: number | undefined;
  /** The last key of an earlier page: only what follows it, in the direction of the scan. */
  readonly cursor?: Bytes | undefined;
}

/** Who served an operation, where in the order of its group, and what that promises. */
export interface ServedBy extends Served {
  /** @deprecated Use `revision`, which has the same value. */
  readonly index: number;
  readonly group: GroupId;
  /** What was asked for; 'linearizable' also where the leader answered because a member was not far enough. */
  readonly level: Exclude<ReadLevel, 'linearizable:any'>;
}

export interface GetResult {
  readonly value: Uint8Array;
  /** The value as UTF-8, decoded when asked for; what is not UTF-8 becomes U+FFFD, so use `value` for binary data. */
  readonly text: string;
  readonly version: Version;
  readonly served: ServedBy;
}

export interface KeyResult {
  readonly key: Uint8Array;
  /** The key as UTF-8, as `text` of {@link GetResult} is the value. */
  readonly keyText: string;
  readonly version: Version;
  readonly served: ServedBy;
}

export interface ScanResult extends GetResult, KeyResult {}

export interface PutResult {
  readonly version: Version;
  readonly served: ServedBy;
}

/** What a key must have for a `cas` to write. `expected` undefined or null, and `expectedVersion` 0: it is absent. */
export type Expectation = { readonly expected: Bytes | undefined | null } | { readonly expectedVersion: Version };

export type CasResult =
  | { readonly applied: true; readonly version: Version; readonly served: ServedBy }
  /** Nothing was written; this is what the key has. Version 0 and no value: absent. */
  | {
      readonly applied: false;
      readonly version: Version;
      readonly value: Uint8Array | undefined;
      /** The value as UTF-8, as in {@link GetResult}. */
      readonly text: string | undefined;
      readonly served: ServedBy;
    };

export interface AddResult {
  /** The counter after the addition; a text in JSON, which has no such numbers. */
  readonly value: bigint;
  readonly version: Version;
  readonly served: ServedBy;
}

export interface DeleteResult {
  /** False when there was nothing to delete. */
  readonly existed: boolean;
  readonly version: Version;
  readonly served: ServedBy;
}

/**
 * A client of one cluster. Every operation is linearizable, unless a read asks for less; a write is executed at most once, however often the client
 * sends it. Rejections are KvorumErrors. An unknown option is ignored, with one process warning (code KVORUM_UNKNOWN_OPTION).
 */
export interface Client extends AsyncDisposable {
  get(key: Bytes, options?: GetOptions): Promise<GetResult | undefined>;
  /** What each of the keys has, in the order of the keys; each read is a `get` of its own, and they go out together. */
  getMany(keys: readonly Bytes[], options?: GetOptions): Promise<(GetResult | undefined)[]>;
  /**
   * Keys with their values, in byte order, read as you go: `for await (const { key, text } of client.scan({ prefix: 'user:' }))`. A
   * group's keys come in pages; each page is one read at the level asked for, at the revision that `served` names, and what is
   * written meanwhile may be in later pages. `timeoutMs` is that of each page.
   */
  scan(options?: ScanOptions): AsyncIterableIterator<ScanResult>;
  /** As {@link scan}, without the values. */
  keys(options?: ScanOptions): AsyncIterableIterator<KeyResult>;
  /** How many keys there are in a range; each group counts by pages, as {@link scan} reads. */
  count(options?: RangeOptions): Promise<number>;
  put(key: Bytes, value: Bytes, options?: CallOptions): Promise<PutResult>;
  /** Writes `next` if the key has what is expected. */
  cas(key: Bytes, expectation: Expectation, next: Bytes, options?: CallOptions): Promise<CasResult>;
  delete(key: Bytes, options?: CallOptions): Promise<DeleteResult>;
  /**
   * Adds to a counter: a value that is a signed 64-bit decimal number as text. An absent key counts as 0. Rejects with
   * 'not-a-number' when the value is no number and with 'out-of-range' when the sum would not fit; nothing is changed then.
   */
  add(key: Bytes, delta: number | bigint, options?: CallOptions): Promise<AddResult>;
  /**
   * All keys with their values as the chunks of a file, for {@link restore}. Each group is as it was at one moment; what was acknowledged
   * before the call is in it. The others go on reading and writing.
   */
  backup(options?: BackupOptions): AsyncIterableIterator<Uint8Array>;
  /**
   * Writes what a backup has into an empty cluster, of whatever size: every key gets a higher version than it had. `read` opens the
   * backup, and is called twice: nothing is written unless all of it is whole. Resolves with the number of keys in the
   * backup. Called again with the same backup, it completes an interrupted restore; keys written or deleted since stay as they are.
   * A cluster without any key is always restored from the beginning.
   */
  restore(read: () => AsyncIterable<Uint8Array>, options?: BackupOptions): Promise<number>;
  /**
   * Compares what all members of each group have, key by key, while others go on writing. Transient errors are retried;
   * rejects when a member stays unreachable.
   */
  verify(options?: BackupOptions): Promise<Verification>;
  /**
   * Connection events: first what is the case now, then what changes. Ends with `close`. A reader that does not keep up
   * loses the oldest events.
   */
  status(): AsyncIterableIterator<ConnectionEvent>;
  /** Fails the operations under way and closes every connection. */
  close(): Promise<void>;

  readonly session: {
    /** What this client has written and read so far: for `after` of another one, in whatever process. Undefined while that is nothing. */
    token(): string | undefined;
  };

  readonly cluster: {
    /**
     * Ends a rolling upgrade: raises the cluster version to the highest that the members support. No node can return to an older
     * release afterwards. Rejects with 'unsupported-version' while a member runs an older release, and with 'unavailable' while one is
     * down. Safe to repeat.
     */
    finalize(options?: CallOptions): Promise<FinalizeResult>;
  };

  /** The servers it was given. */
  readonly servers: readonly Address[];
  readonly layout: Layout | undefined;
  /** The nodes it is connected to. */
  readonly connected: readonly Address[];
  /** The node last known to lead the group; 0 for not known. */
  leaderOf(group: GroupId): NodeId;
  /** Resolves once the layout is known. `connect` has waited for that. */
  ready(options?: CallOptions): Promise<Layout>;
  /** What one node says about itself, for people and tools. */
  inspect(address: Address, options?: CallOptions): Promise<NodeStatus>;
}
