/**
 * The interface between a group's replica and the meaning of its commands. The replica owns the order of commands, the
 * sessions and the applied position. The machine owns what commands do to its records, and what queries read.
 *
 * A machine must be deterministic: the same commands in the same order give the same records and results on every
 * replica. It need do nothing for replica snapshots, because the node reads its flushed records from the storage.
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
import type { EntryHeader } from './batch.ts';
import type { ChangeSink } from './change-sink.ts';
import type { Heir } from './splits/division.ts';

export type Execution =
  /** The session keeps this result, so a retry gets the same one. */
  | CommandResult
  /** The command was not executed and leaves no trace, so the client may retry the same sequence number. */
  | ({ readonly type: 'not-executed' } & Problem);

export function failed(code: FailureCode): CommandResult {
  return { type: 'failed', code };
}

/** The time of a group, which only its log entries advance. */
export interface LogTime {
  /** The sum of the entries' elapsed times. TTLs count in it. */
  readonly logMs: number;
  /** The same without outages, in which no client could reach the group. Leases and sessions count in it. */
  readonly leaseMs: number;
}

/** A replica's estimate of the present log time, from which a query tells how long a key has left. */
export interface QueryTime extends LogTime {
  /**
   * A time that the applied state has not reached yet. The answer must not show anything that is due by then. @internal
   */
  readonly horizon?: LogTime | undefined;
  /** Whether the answer shows something that is due by `horizon`. The machine sets it. @internal */
  needsTick?: boolean;
}

/** The entry and the command that are being applied. The object is reused, so a machine must not keep it. */
export interface ApplyContext extends LogTime {
  /** The authenticated sender of the command; 0 for an anonymous client. */
  readonly principal: number;
  /** The name of the token that causes the current change, or empty. @internal */
  author: string;
  /** The prefixes of that token, if its commands name attachments (page-rights.ts). @internal */
  readonly prefixes?: readonly Uint8Array[] | undefined;
  /**
   * Whether the entry's latest command nearly fills a segment of the history. The machine sets it. It stays set for
   * the expiries before the next command, as in earlier releases: the bytes of the history depend on it. @internal
   */
  isLarge: boolean;
  /** @internal */
  readonly header: EntryHeader | undefined;
  /** The last revision that was taken. @internal */
  readonly revision: Version;
  /**
   * The work that this entry has caused beyond its size, in bytes of log that take as long to apply. The machine adds
   * to it, by amounts that are the same on every replica.
   */
  workBytes: number;
  /**
   * What is left of the entry's limit on tombstones; Infinity if it has none. The machine deducts from it. @internal
   */
  tombstoneBytesLeft: number;
  /**
   * The keys that this entry has expired so far. A lease without keys counts as one. The machine adds to it. @internal
   */
  expiredKeys: number;
  /**
   * The entry's expiry stops with the lease or key that reaches this. It removes as many idempotency results. @internal
   */
  readonly expiredKeysMax: number;
  /** Whether a limit has stopped the entry's expiry. The machine sets it. @internal */
  isExpiryCut: boolean;
  /** The request's latest command that had a chain check and has written. The machine sets it. @internal */
  lastLink?: { readonly chain: number; readonly position: number; readonly revision: Version } | undefined;
  /** Takes a further revision, above `after`. */
  nextRevision(after?: Version): Version;
}

/**
 * The highest `expiredKeysMax`, and that of an entry which names none. It is not a setting, because replicas must agree
 * on it.
 */
export const EXPIRED_KEYS_MAX = 1000;
/** The work of removing one key that no command names. */
export const KEY_WORK_BYTES = 1024;
/**
 * A short command can cause much work. Once an entry has caused this much, its further costly commands must be sent
 * again.
 */
export const ENTRY_WORK_BYTES_MAX = 8 * 1024 * 1024;

export const tooMuchWork: Problem = { code: 'busy', message: 'the group is busy with large commands; retry later' };

/**
 * A part of a group's state, with its own range of stored records. Its constructor loads it, and throws CorruptRecord
 * or UnknownFormat.
 * Invariant: what a table does depends on the log alone, never on what a replica has flushed, cached or compacted.
 */
export interface Table {
  /** The approximate size of the changes since the last flush began. Absent if the table's size is bounded. */
  readonly unflushedBytes?: number;
  /**
   * Returns the changes since the last flush, in key order. Call `flushed` once they are on disk. Reads see them
   * throughout.
   */
  startFlush(): Flush;
  /**
   * Throws CorruptRecord for a record of this table that it could not use, and does not read when it loads. Ignores all
   * others.
   */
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
  /** Executes the command at the cursor, whose bytes never change. `version` is the command's revision. */
  apply(command: CommandCursor, version: Version, context?: ApplyContext): Execution;
  /** Answers a query from the state after all applied commands. */
  query(query: Query, now?: QueryTime): Answer;
  /**
   * The group was recovered and may have lost commands: ends every lease, and reports no change. No key is newer than
   * `revision`.
   */
  endLeases?(revision?: Version): void;
  /**
   * Decodes a stored record of this machine into the entry that clients see. Throws CorruptRecord if it is unreadable.
   */
  entryOf(record: StateRecord): PageEntry & { readonly deadlineMs?: number };
  /**
   * Returns an heir's records of the kinds that shadows leave out (record-fates.ts), in key order. It changes
   * nothing. The cut has been applied, and everything else is in the shadows or in the flush that goes with these.
   */
  recordsAtCut?(heir: Heir): Iterable<StateRecord>;
  /** Reloads the machine from the storage, after a replica snapshot has replaced the stored state. */
  restore(): void;
}

/**
 * The first byte of the storage keys that hold the users' keys. The user's key follows it, so the order is preserved.
 */
export const MACHINE_RECORD = 0x6b;

/** Makes the machine of a group. Its records have keys that begin with {@link MACHINE_RECORD}. */
export type StateMachineFactory = (group: GroupId, storage: AppliedStateStorage, changes?: ChangeSink) => StateMachine;
