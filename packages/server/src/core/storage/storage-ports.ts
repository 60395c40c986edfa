/**
 * The three storage ports of a node: `ReplicatedLogStorage` holds what the groups' protocols must not forget,
 * `AppliedStateStorage` what decided commands led to, `NodeRecords` what the node knows of itself. Each is written in
 * batches, one after the other in the order they were asked for. A batch is atomic; of one for several logs each write is by
 * itself. A failed write is never retried: the adapter reports it and the process stops. Every adapter passes the acceptance suites
 * of @kvorum/testing.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { DecodeError } from '@kvorum/common';
import type { Entry } from '@kvorum/consensus';
import type { RecordSpan, StateRecord } from './record-span.ts';

export type { StateRecord };

/** What one turn of a replica writes, as a whole or not at all. Opaque to all but its protocol. */
export interface LogWrite {
  readonly group: GroupId;
  /** The protocol's own state. Undefined: unchanged. */
  readonly hardState: Uint8Array | undefined;
  /** The log begins here: entries below are forgotten. Undefined: unchanged. */
  readonly compactedIndex: number | undefined;
  /** Cuts the stored log at `from`, then appends. */
  readonly append: { readonly from: number; readonly entries: readonly Entry[] } | undefined;
  /** For protocols without a log: records by their keys, in place of `append` and `compactedIndex`. */
  readonly records?: readonly StateRecord[];
}

/** What is on disk of a group's protocol. */
export interface StoredLog {
  readonly hardState: Uint8Array | undefined;
  readonly compactedIndex: number;
  /** From `compactedIndex` on. */
  readonly entries: readonly Entry[];
}

/** The disk space of a node. With several volumes, that of the one with the least to spare. */
export interface DiskSpace {
  /** Of the smallest volume. Infinity, like `freeBytes`, if the file system reports no size. */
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
  /** Commits that are on disk, since the storage was made. It only grows, unless an older copy of the data takes their place. */
  readonly commitCount: number;
  /** What is to be written waits for room on the disk: others should lead. */
  readonly isFull: boolean;
  /** Undefined for a group that was never written. Throws {@link CorruptRecord} rather than return damaged data. */
  readLog(group: GroupId): StoredLog | undefined;
  /** The records of a group whose protocol keeps some, in key order. Throws {@link CorruptRecord}, too. */
  readRecords(group: GroupId): readonly StateRecord[];
  /** Makes the writes in this order, each as a whole or not at all; `done` is called once everything is on disk. */
  commit(writes: readonly LogWrite[], done: () => void): void;
}

export interface StateMutation {
  readonly group: GroupId;
  /** In the order of their keys, each once. They are gone through while they are written, and again if there was no room. */
  readonly records: Iterable<RecordSpan>;
}

/** A consistent view of records of one group, unaffected by later commits. */
export interface StateSnapshot {
  /**
   * The next records in their order, about `maxBytes` of them, one at least; empty at the end.
   *
   * A budget bounds the work of a storage that keeps tombstones and old values. It then returns its tombstones too, as records without a
   * value, charges the budget for each old value that it skips, and ends the part when the budget is spent. Other storages ignore it.
   */
  next(maxBytes: number, budget?: { readonly isSpent: boolean; charge(bytes: number): void }): readonly StateRecord[];
  close(): void;
}

/** Reads one group as it was when it was pinned, whatever is committed or installed later. @internal */
export interface PinnedState extends Pick<AppliedStateStorage, 'get' | 'snapshot'> {
  close(): void;
}

/** A group's state that is being replaced; the old one is in force until `finish` is done. */
export interface StateInstall {
  /** A record replaces an earlier one with its key, or deletes it. */
  add(records: readonly StateRecord[], done: () => void): void;
  finish(done: () => void): void;
  abort(): void;
}

/** Loads stored data in the background for one reader, and holds it while that reader lives. @internal */
export interface Prefetch {
  readonly isLoading: boolean;
  /**
   * Runs `read`, in which the storage, its snapshots and its pins throw `COLD` instead of waiting for the disk. Returns undefined if `read`
   * throws that too. The missing data is then loaded, unless the prefetch is full. Must not be called while it is loading.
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
  /** `onLoaded` is called whenever `isLoading` turns false. A storage without it never waits. @internal */
  prefetch?(onLoaded: () => void, isUrgent: boolean): Prefetch;
  get(group: GroupId, key: Uint8Array): Uint8Array | undefined;
  /** Of all records, or of those in a range, backwards too: records outside the range cost nothing. */
  snapshot(group: GroupId, range?: KeyRange, reverse?: boolean): StateSnapshot;
  /** Writes nothing. A storage without it offers no snapshots of the cluster. @internal */
  pin?(group: GroupId): PinnedState;
  install(group: GroupId): StateInstall;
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

/** A stored record is damaged: the node must not start on it. */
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

/** A stored record is whole, and of a format that this version does not read: the node must not start on it. */
export class UnknownFormat extends Error {
  override readonly name = 'UnknownFormat';

  constructor(what: string, found: string | number, known: string | number) {
    super(`${what} has format ${found}; this version of Kvorum reads format ${known}`);
  }
}
