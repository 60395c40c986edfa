/**
 * The public interface of `client.locks`.
 */
import type { RequestOptions } from '../leases/leases.ts';

/** A holder in a listing of locks. */
export interface LockHolderInfo {
  /** The holder's fencing token. */
  readonly token: number;
  /** The value given to `campaign`; empty for a mutex or semaphore. */
  readonly value: Uint8Array;
  /** The value decoded as UTF-8. */
  readonly text: string;
  /** The `label` of the holder's claim, or `undefined` if it has none. */
  readonly label: string | undefined;
  /** The id of the holder's lease. */
  readonly lease: string;
  /**
   * How long the holder has had the lock, in milliseconds, not counting its time in the queue. For a claim without a
   * label, it is `undefined` once the server has restarted.
   */
  readonly ageMs: number | undefined;
}

/** A mutex, semaphore or election that is held. */
export interface LockInfo {
  readonly name: Uint8Array;
  /** The name decoded as UTF-8. */
  readonly nameText: string;
  /** The maximum number of holders at a time; 1 for a mutex or an election. */
  readonly permits: number;
  /** The holders, in the order of their fencing tokens. */
  readonly holders: readonly LockHolderInfo[];
  /** The number of claims that wait. */
  readonly waiting: number;
}

/** Options of `locks.list`. */
export interface ListLocksOptions extends RequestOptions {
  /**
   * Lists only the names that begin with this prefix. An access token that is limited to prefixes must stay within one
   * of them.
   */
  readonly prefix?: string | Uint8Array | undefined;
  /**
   * The maximum number of locks in the page, from 1 to 1,000. Default: 100. A page with long names or many holders ends
   * earlier.
   */
  readonly limit?: number | undefined;
  /** The `cursor` of the previous page, which is its last name. */
  readonly cursor?: string | Uint8Array | undefined;
}

/** The result of `locks.list`. */
export interface LockPage {
  /** The locks, in the byte order of their names. */
  readonly locks: readonly LockInfo[];
  /** Pass it to `list` for the next page. `undefined` on the last page. */
  readonly cursor: Uint8Array | undefined;
}

/** Options of `locks.break`. */
export interface BreakLockOptions extends RequestOptions {
  /**
   * Breaks only the holder with this fencing token, which makes the call safe to repeat. Required if the lock has
   * several holders.
   */
  readonly token?: number | undefined;
}

/** Lists and breaks the locks of all clients. */
export interface Locks {
  /**
   * Returns one page of the locks that are held. Each partition is read linearizably, but not all at the same instant.
   *
   * @throws `bad-request` if `limit` is not an integer from 1 to 1,000.
   */
  list(options?: ListLocksOptions): Promise<LockPage>;
  /** Returns one lock, or `undefined` if it is free. Linearizable. */
  get(name: string | Uint8Array, options?: RequestOptions): Promise<LockInfo | undefined>;
  /**
   * Takes a lock from its holder, whose signal aborts, and gives it to the next waiter. Keys that were written with
   * `held.lease` are deleted, as after any loss. The holder keeps its other locks, leases and keys.
   *
   * @returns The holder that lost the lock; `undefined` if the lock is free, or `token` does not hold it.
   * @throws `forbidden` unless the caller is an admin or has the access token that acquired the lock; `bad-request`
   *   if the lock has several holders and `token` is missing.
   */
  break(name: string | Uint8Array, options?: BreakLockOptions): Promise<LockHolderInfo | undefined>;
}
