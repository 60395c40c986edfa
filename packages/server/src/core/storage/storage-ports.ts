/**
 * The three storage ports of a node. `ReplicatedLogStorage` holds the durable state of the groups' protocols,
 * `AppliedStateStorage` the result of the decided commands, and `NodeRecords` the node's own metadata.
 *
 * Each port writes batches in the order of their submission. A batch is atomic, except that in a batch for several logs
 * each write is atomic by itself. A failed write is never retried: the adapter reports it and the process stops. Every
 * adapter passes the acceptance suites of @kvorum/testing.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { DecodeError } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import type { RecordSpan, ShadowChange, StateRecord } from './record-span.ts';

export type { StateRecord };

/** What one step of a replica writes, atomically. Only its protocol interprets the contents. */
export interface LogWrite {
  readonly group: GroupId;
  /** The protocol's own state; undefined if it is unchanged. */
  readonly hardState: Uint8Array | undefined;
  /** The new start of the log, below which entries are dropped; undefined if it is unchanged. */
  readonly compactedIndex: number | undefined;
  /** Truncates the stored log at `from`, then appends. */
  readonly append: { readonly from: number; readonly entries: readonly Entry[] } | undefined;
  /** For protocols without a log: records by their keys, in place of `append` and `compactedIndex`. */
  readonly records?: readonly StateRecord[];
}

/** The stored hard state and log of a group. */
export interface StoredLog {
  readonly hardState: Uint8Array | undefined;
  readonly compactedIndex: number;
  /** The entries from `compactedIndex` on. */
  readonly entries: readonly Entry[];
}

/** The disk space of a node. With several volumes, that of the one with the least to spare. */
export interface DiskSpace {
  /** The size of the smallest volume. Infinity, like `freeBytes`, if the file system reports no size. */
  readonly totalBytes: number;
  /** Includes the reserve. It reflects every completed write of this node. */
  readonly freeBytes: number;
  /** The space that is kept for deletes, compactions and restarts. */
  readonly reserveBytes: number;
  /** The free space has fallen below the reserve, and has not yet risen well above it. */
  readonly isLow: boolean;
  /** Tombstones are using up the reserve faster than a compaction drops them. */
  readonly isBacklogged: boolean;
}

export interface ReplicatedLogStorage {
  /** Undefined for a storage without a limit. */
  readonly space?: DiskSpace | undefined;
  /**
   * The number of durable commits since the storage was created. It only grows, unless the data is replaced by an older
   * copy.
   */
  readonly commitCount: number;
  /** Whether a write is waiting for disk space, so that other nodes should lead. */
  readonly isFull: boolean;
  /**
   * Reads a group's log; undefined if it was never written. Throws {@link CorruptRecord} rather than return corrupt
   * data.
   */
  readLog(group: GroupId): StoredLog | undefined;
  /** The records of a group whose protocol keeps some, in key order. Throws {@link CorruptRecord}, too. */
  readRecords(group: GroupId): readonly StateRecord[];
  /** Performs the writes in order, each atomically. `done` is called once all are on disk. */
  commit(writes: readonly LogWrite[], done: () => void): void;
}

export interface StateMutation {
  readonly group: GroupId;
  /**
   * The records in key order, each key once. The storage iterates them while it writes, and again if it retries after a
   * full disk.
   */
  readonly records: Iterable<RecordSpan>;
  /** What happens to the group's shadows. Without it they are dropped, so they never miss a write. @internal */
  readonly shadows?: ShadowChange | undefined;
}

/** A consistent view of records of one group, unaffected by later commits. */
export interface StateSnapshot {
  /**
   * The next records in order: about `maxBytes`, but at least one; empty at the end.
   *
   * A budget bounds the work of a storage that keeps tombstones and old values. It then returns its tombstones too, as
   * records without a value, charges the budget for each old value that it skips, and ends the part when the budget is
   * spent. Other storages ignore it.
   */
  next(maxBytes: number, budget?: { readonly isSpent: boolean; charge(bytes: number): void }): readonly StateRecord[];
  close(): void;
}

/** Reads one group as it was when it was pinned, whatever is committed or installed later. @internal */
export interface PinnedState extends Pick<AppliedStateStorage, 'get' | 'snapshot'> {
  /** The storage's memory that cannot be freed until `close`. */
  readonly retained?: readonly Uint8Array[];
  close(): void;
}

/** A replacement of a group's state. The old state stays in force until `finish` is done. */
export interface StateInstall {
  /** A record replaces an earlier one with its key, or deletes it. */
  add(records: readonly StateRecord[], done: () => void): void;
  finish(done: () => void): void;
  abort(): void;
  /**
   * A view of the records that were added. Without it, an interrupted replica snapshot usually starts over. @internal
   */
  snapshot?(range: KeyRange): StateSnapshot;
}

/** Loads stored data in the background for one reader, and holds it while that reader lives. @internal */
export interface Prefetch {
  readonly isLoading: boolean;
  /**
   * Runs `read`, in which the storage, its snapshots and its pins throw `COLD` instead of waiting for the disk. Returns
   * undefined if `read` throws that too. The missing data is then loaded, unless the prefetch is full. Must not be
   * called while it is loading.
   */
  attempt<T>(read: () => T): T | undefined;
  /** Runs `read` with the loaded data, and waits for any other. */
  complete<T>(read: () => T): T;
}

/** Records of each group in byte order of their keys. */
export interface AppliedStateStorage {
  /** Whether reads have lately waited for the disk. Otherwise none is cold. @internal */
  readonly isSlow?: boolean;
  /** How long the oldest load in progress has taken. @internal */
  readonly longestLoadMs?: number;
  /** The duration of the longest read that has ended since the last call, also on the event loop. @internal */
  takeLongestReadMs?(): number;
  /** Times a read that bypasses the caches. It is no load, so it may hang without harm. @internal */
  probeDisk?(done: (durationMs: number) => void): void;
  /** `onLoaded` is called whenever `isLoading` turns false. A storage without it never waits. @internal */
  prefetch?(onLoaded: () => void, isUrgent: boolean): Prefetch;
  get(group: GroupId, key: Uint8Array): Uint8Array | undefined;
  /**
   * Like `lookUpIn` of look-up.ts, away from the event loop. It sees the commits that were submitted before. @internal
   */
  readonly lookUp?:
    | ((group: GroupId, keys: Uint8Array, bytesMax: number, done: (found: Uint8Array) => void) => void)
    | undefined;
  /**
   * A consistent view of the group's records, optionally of one range or in reverse order. Records outside the range
   * cost nothing.
   */
  snapshot(group: GroupId, range?: KeyRange, reverse?: boolean): StateSnapshot;
  /** Pins the group's current state, and writes nothing. A storage without it offers no cluster snapshots. @internal */
  pin?(group: GroupId): PinnedState;
  /**
   * The note of the group's shadows, without a read of the disk; undefined if it has none. A finished install drops a
   * group's shadows. A storage without this method has no shadows, so its node cannot split. @internal
   */
  shadowNote?(group: GroupId): Uint8Array | undefined;
  /** The estimated size on disk of all states and shadows. @internal */
  readonly liveBytes?: number;
  /** The estimated share of `liveBytes` in records that a split gives to every heir. @internal */
  readonly commonShare?: number;
  /** Whether work is running that frees disk space when it ends. @internal */
  readonly isCompacting?: boolean;
  /** The storage may keep the added records across restarts, until the install is finished or aborted. */
  install(group: GroupId): StateInstall;
  /** The installs that have not ended. A group has at most one. @internal */
  unfinishedInstalls?(): ReadonlyMap<GroupId, StateInstall>;
  /** `done` is called once everything is on disk. Reads see the batch then, not before. */
  commit(mutations: readonly StateMutation[], done: () => void): void;
}

/** Small records of the node itself, such as its identity. */
export interface NodeRecord {
  readonly name: string;
  readonly value: Uint8Array;
}

export interface NodeRecords {
  read(name: string): Uint8Array | undefined;
  /** `done` is called once all of them are on disk. */
  write(records: readonly NodeRecord[], done: () => void): void;
}

/** A stored record is corrupt. The node must not start on it. */
export class CorruptRecord extends Error {
  override readonly name = 'CorruptRecord';
}

/** Turns a DecodeError of `decode` into a CorruptRecord, whose message begins with `finding`. */
export function decodeStored<T>(finding: string, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    throw error instanceof DecodeError ? new CorruptRecord(`${finding}: ${error.message}`) : error;
  }
}

/** A stored record is intact, but has a format that this version cannot read. The node must not start on it. */
export class UnknownFormat extends Error {
  override readonly name = 'UnknownFormat';

  constructor(what: string, found: string | number, known: string | number) {
    super(`${what} has format ${found}; this version of Kvorum reads format ${known}`);
  }
}
