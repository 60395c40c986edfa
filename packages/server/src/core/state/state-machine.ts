/**
 * The seam between a group's order and the meaning of its commands: what stage 5 of the data path applies to. A replica owns the order, the
 * sessions and how far it has come; the machine owns what a command does to its records and what a query reads of them.
 *
 * Deterministic: the same commands in the same order give the same records and the same results on every replica. Key-value is
 * the first implementation. A snapshot is the records that it has flushed: the node reads them from the storage, and the machine need
 * do nothing for it.
 */
import type {
  Answer,
  CommandCursor,
  CommandResult,
  FailureCode,
  GroupId,
  LogFields,
  PageEntry,
  Problem,
  Query,
  Version,
} from '@kvorum/common';
import type { Flush } from '../storage/record-span.ts';
import type { AppliedStateStorage, StateRecord } from '../storage/storage-ports.ts';
import type { Stamp } from './batch.ts';
import type { ChangeSink } from './change-sink.ts';

export type Execution =
  /** Remembered by the session, so that a retry gets the same. */
  | CommandResult
  /** It was not executed, and leaves no trace: the session may try the same sequence again. */
  | ({ readonly type: 'not-executed' } & Problem);

export function failed(code: FailureCode): CommandResult {
  return { type: 'failed', code };
}

/** The time of a group, which only its log entries advance. */
export interface LogTime {
  /** The sum of the time that the entries say has passed. TTLs count in it. */
  readonly logMs: number;
  /** The same without outages, in which no client could reach the group. Leases and sessions count in it. */
  readonly leaseMs: number;
}

/** A replica's estimate of the present log time, from which a query tells how long a key has left. */
export interface QueryTime extends LogTime {
  /** A time that the applied state has not reached yet. The answer must not show anything that is due by then. @internal */
  readonly horizon?: LogTime | undefined;
  /** The machine sets it if the answer does. @internal */
  needsTick?: boolean;
}

/** The entry and the command that are being applied. The object is reused, so a machine must not keep it. */
export interface ApplyContext extends LogTime {
  /** The authenticated sender of the command; 0 for an anonymous client. */
  readonly principal: number;
  /** The name of the sender's token, or empty. @internal */
  readonly author: string;
  /** @internal */
  readonly stamp: Stamp | undefined;
  /** The last revision that was taken. @internal */
  readonly revision: Version;
  /**
   * The work that this entry has caused beyond its size, in bytes of log that take as long to apply. The machine adds to it, by
   * amounts that are the same on every replica.
   */
  workBytes: number;
  /** What is left of the entry's limit on tombstones; Infinity if it has none. The machine deducts from it. @internal */
  tombstoneBytesLeft: number;
  /** The keys that this entry has expired so far. A lease without keys counts as one. The machine adds to it. @internal */
  expiredKeys: number;
  /** The entry's expiry stops with the lease or key that reaches this. It removes as many idempotency results. @internal */
  readonly expiredKeysMax: number;
  /** Whether a limit has stopped the entry's expiry. The machine sets it. @internal */
  isExpiryCut: boolean;
  /** Takes a further revision, above `after`. */
  nextRevision(after?: Version): Version;
}

/** The highest `expiredKeysMax`, and that of an entry which names none. It is not a setting, because replicas must agree on it. */
export const EXPIRED_KEYS_MAX = 1000;
/** The work of removing one key that no command names. */
export const KEY_WORK_BYTES = 1024;
/** A short command can cause much work. Once an entry has caused this much, its further costly commands must be sent again. */
export const ENTRY_WORK_BYTES_MAX = 8 * 1024 * 1024;

export const tooMuchWork: Problem = { code: 'busy', message: 'the group is busy with large commands; retry later' };

/**
 * A part of a group's state, with its own range of stored records. Its constructor loads it, and throws CorruptRecord or UnknownFormat.
 * Invariant: what a table does depends on the log alone, never on what a replica has flushed, cached or compacted.
 */
export interface Table {
  /** About how many bytes were changed since the last flush began. Absent if the table's size is bounded. */
  readonly unflushedBytes?: number;
  /** Takes what changed since the last flush, in the order of the keys. Call `flushed` when it is on disk; reads see it all the while. */
  startFlush(): Flush;
  /** Throws CorruptRecord for a record of this table that it could not use, and does not read when it loads. Ignores all others. */
  checkRecord?(record: StateRecord): void;
  /** Called before the commands of every entry: removes what is due at the entry's time, or a bounded part of it. */
  expire?(context: ApplyContext): void;
  /** No deadline is sooner than this, counted from `now`. Infinity if there is none. */
  dueInMs?(now: LogTime): number;
  /** Figures for the status of the replica. */
  describe?(): LogFields;
}

/** The table that holds the users' data. */
export interface StateMachine extends Table {
  readonly unflushedBytes: number;
  /** Executes the command that the cursor is at, whose bytes never change; `version` is its place in the order of the group's commands. */
  apply(command: CommandCursor, version: Version, context?: ApplyContext): Execution;
  /** Reads what all commands so far led to. */
  query(query: Query, now?: QueryTime): Answer;
  /** The group was recovered and may have lost commands: ends every lease, and reports no change. No key is newer than `revision`. */
  endLeases?(revision?: Version): void;
  /** What a stored record of this machine says, as clients know it. Throws CorruptRecord when it cannot be read. */
  entryOf(record: StateRecord): PageEntry & { readonly deadlineMs?: number };
  /** Forgets what is in memory: the storage holds another state now. */
  restore(): void;
}

/** Whose records stand in a group's storage: the first byte of their keys. The machine's are in order behind it. */
export const MACHINE_RECORD = 0x6b;

/** Makes the machine of a group. Its records have keys that begin with {@link MACHINE_RECORD}. */
export type StateMachineFactory = (group: GroupId, storage: AppliedStateStorage, changes?: ChangeSink) => StateMachine;
