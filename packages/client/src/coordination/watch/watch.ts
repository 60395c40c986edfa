/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The public interface of watches: `watch`, `mirror` and `waitFor`, with their options and events.
 */
import type { GroupId, KvorumError, Version } from '@kvorum/common';
import type { MaybeLargeRedisValue } from '../../calls/key-value.ts';

/** Where a watch starts, and what ends it. */
export interface WatchStartOptions {
  /**
   * The `cursor` of an earlier watch of the same key or prefix. The watch resumes right after it, and ignores `start`.
   */
  readonly from?: string | undefined;
  /** `now` (default) delivers later changes. `state` also delivers the existing keys, followed by `synced`. */
  readonly start?: 'now' | 'state' | undefined;
  /** Ends the watch; the iterator throws `cancelled`. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of `watch`: either a key or a prefix. The empty prefix selects every key. */
export type WatchOptions = WatchStartOptions &
  (
    | { readonly key: string | Uint8Array; readonly prefix?: undefined }
    | { readonly prefix: string | Uint8Array; readonly key?: undefined }
  );

/** The field that every event has. */
export interface WatchPoint {
  /** Opaque text, computed on access. A watch with this as `from` continues with the event after this one. */
  readonly cursor: string;
}

/** What the events of a key have in common. */
export interface WatchKeyEvent extends WatchPoint {
  readonly key: Uint8Array;
  /** The key decoded as UTF-8 on access. */
  readonly keyText: string;
  /** The key's version after the change; for a removal, the revision of the removal. */
  readonly version: Version;
  /**
   * The position of the change in its partition. All changes of a transaction in one partition share a revision, unless
   * it is a large one.
   */
  readonly revision: Version;
  /** The partition of the key. Revisions of different partitions are not comparable. */
  readonly group: GroupId;
  /** True if the partition's next event is another change of the same transaction. */
  readonly hasMore: boolean;
}

/** A key was written, or is part of the state. */
export interface WatchPutEvent extends WatchKeyEvent, MaybeLargeRedisValue {
  readonly type: 'put';
  readonly value: Uint8Array;
  /** The value decoded as UTF-8 on access. */
  readonly text: string;
  /** True for a key that existed when the watch started or was reset. These come in no order of revision. */
  readonly isState: boolean;
}

/** A key was deleted, or its TTL or lease expired. */
export interface WatchRemoveEvent extends WatchKeyEvent {
  /** The cause of the removal: a deletion, or the expiry of the key's TTL or lease. */
  readonly type: 'delete' | 'expired';
}

/**
 * The initial state is complete: the events so far add up to exactly the keys that each partition had at one revision.
 */
export interface WatchSyncedEvent extends WatchPoint {
  readonly type: 'synced';
}

/**
 * For two seconds, the watch could not confirm that some partitions are up to date. It keeps trying, and loses no
 * changes.
 */
export interface WatchStaleEvent extends WatchPoint {
  readonly type: 'stale';
  /** The partitions that could not be confirmed. */
  readonly groups: readonly GroupId[];
  /** The time since the oldest of them was last known to be current. */
  readonly ageMs: number;
}

/** After a `stale` event, every partition is confirmed to be up to date again. */
export interface WatchResumedEvent extends WatchPoint {
  readonly type: 'resumed';
}

/**
 * Changes were missed. Discard everything learned from this watch, in all partitions: the whole state follows, then
 * `synced`.
 */
export interface WatchResetEvent extends WatchPoint {
  readonly type: 'reset';
  /**
   * Why changes were missed. `compacted`: no replica retains them. `recovered`: the cluster was restored or recovered.
   * `split`: a split has given the watched keys to other partitions.
   */
  readonly reason: 'compacted' | 'recovered' | 'split';
  /** The partition that caused the reset. */
  readonly group: GroupId;
}

/** An event about the watch itself. */
export type WatchStatusEvent = WatchSyncedEvent | WatchStaleEvent | WatchResumedEvent | WatchResetEvent;

/** An event of a watch. */
export type WatchEvent = WatchPutEvent | WatchRemoveEvent | WatchStatusEvent;

/**
 * An open watch. It keeps the process alive until `break`, `close`, its signal or `client.close()` ends it. Outages do
 * not end it; a permanent error makes the iterator throw a `KvorumError`.
 */
export interface Watch<Event = WatchEvent> extends AsyncIterableIterator<Event>, AsyncDisposable {
  /**
   * Resolves once every partition has accepted the watch; later writes of any client are delivered. Rejects if the
   * watch ends first. It need not be awaited.
   */
  readonly ready: Promise<void>;
  /** The position after the last event that the iterator returned. Undefined until the starting point is known. */
  readonly cursor: string | undefined;
  /**
   * Iterates over the same events in arrays, which is several times faster. A batch has the events that have arrived:
   * at least one, and at most 256 unless it needs more to complete a revision. Leaving the loop ends the watch.
   *
   * In a batch, `key`, `keyText`, `value`, `text` and `cursor` are inherited getters, which a spread and
   * `structuredClone` omit. Watches of the same keys may share an event object, so each access to `key` or `value` may
   * return a new copy.
   *
   * @example
   * ```ts
   * for await (const events of client.watch({ prefix: 'orders/' }).batches()) console.log(events.length);
   * ```
   */
  batches(): AsyncIterableIterator<Event[]>;
  /** Ends the watch and discards its buffered events. Safe to call more than once. */
  close(): Promise<void>;
}

/** A key and its value in a mirror. */
export interface MirrorEntry extends MaybeLargeRedisValue {
  /** The full key, including the prefix. */
  readonly key: Uint8Array;
  /** The key decoded as UTF-8. */
  readonly keyText: string;
  readonly value: Uint8Array;
  /** The value decoded as UTF-8 on access. */
  readonly text: string;
  /** The version of the key's last write. */
  readonly version: Version;
}

/** A change of a mirror. */
export interface MirrorChange<Entry = MirrorEntry> {
  /** The kind of change. A key that is missing after a reload is reported as `delete`, even if it expired. */
  readonly type: 'put' | 'delete' | 'expired';
  /** The full key, including the prefix. */
  readonly key: Uint8Array;
  /** The key decoded as UTF-8. */
  readonly keyText: string;
  /** The new entry; undefined if the key was removed. */
  readonly entry: Entry | undefined;
  /** The former entry; undefined if the key is new. */
  readonly previous: Entry | undefined;
}

/** Options of `mirror`. */
export interface MirrorOptions {
  /** Cancels loading, and later closes the mirror. */
  readonly signal?: AbortSignal | undefined;
  /** How long loading may make no progress, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/**
 * A local copy of the keys under a prefix. It never shows part of a reload, or part of a transaction's changes in one
 * partition. It can show a transaction in one partition before it does in another.
 */
export interface Mirror<Entry = MirrorEntry> extends AsyncDisposable {
  /**
   * Returns the entry of a key, given in full, or `undefined` if the key is absent.
   *
   * @throws `bad-request` or `too-large` for an invalid key.
   */
  get(key: string | Uint8Array): Entry | undefined;
  /**
   * Returns whether the local copy has a key, given in full.
   *
   * @throws `bad-request` or `too-large` for an invalid key.
   */
  has(key: string | Uint8Array): boolean;
  /** The number of keys in the local copy. */
  readonly size: number;
  /** Returns the current keys, as text, with their entries, in byte order of the keys. */
  entries(): IterableIterator<[string, Entry]>;
  /** True while the copy may be out of date: during an outage or a reload, and once the mirror has ended. */
  readonly isStale: boolean;
  /**
   * Calls `listener` for each change, after its whole revision or reload has been applied. An exception of the
   * listener is an uncaught exception.
   *
   * @returns A function that removes the listener.
   */
  onChange(listener: (change: MirrorChange<Entry>) => void): () => void;
  /** Resolves when the mirror ends: with the error that ended it, or `undefined` if it was closed. Never rejects. */
  readonly closed: Promise<KvorumError | undefined>;
  /** Stops updating. The entries stay readable. */
  close(): Promise<void>;
}

/** Options of `waitFor`. */
export interface WaitForOptions {
  /** Cancels the wait, which rejects with `cancelled`. */
  readonly signal?: AbortSignal | undefined;
  /** The longest wait in milliseconds, after which it rejects with `timeout`. Default: no limit. */
  readonly timeoutMs?: number | undefined;
}

/** The methods of a client that follow changes. They need a protocol with a log. */
export interface Watching {
  /**
   * Iterates over the changes of a key or prefix: in order within each partition, without gaps or duplicates. Writes
   * that this client starts after the call are always delivered.
   *
   * @returns The watch, at once. Its `ready` resolves when every partition has accepted it.
   * @throws `bad-request` or `bad-cursor` at once for an invalid option. The iterator throws `bad-cursor` for a cursor
   *   of the future, or of another cluster unless this one was restored from a backup, and `forbidden`,
   *   `unauthenticated` or `unsupported`.
   * @example
   * ```ts
   * for await (const event of client.watch({ prefix: 'config/', start: 'state' }))
   *   if (event.type === 'put') console.log(event.keyText, event.text);
   * ```
   */
  watch(options: WatchOptions): Watch;
  /**
   * Loads the keys under a prefix into memory and keeps them up to date.
   *
   * @returns The mirror, once it is loaded. Call `close` when done, or declare it with `await using`.
   * @throws `unavailable` if loading makes no progress for `timeoutMs`, and the errors of {@link Watching.watch}.
   */
  mirror(prefix: string | Uint8Array, options?: MirrorOptions): Promise<Mirror>;
  /**
   * Waits until a key satisfies `predicate`, which receives the current entry and then each later one; `undefined`
   * stands for an absent key.
   *
   * @returns The entry that satisfied the predicate.
   * @throws `timeout`, `cancelled`, `closed`, whatever the predicate throws, and the errors of {@link Watching.watch}.
   */
  waitFor(
    key: string | Uint8Array,
    predicate: (entry: MirrorEntry | undefined) => boolean | Promise<boolean>,
    options?: WaitForOptions,
  ): Promise<MirrorEntry | undefined>;
}
