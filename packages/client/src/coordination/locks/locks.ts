/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The public interface of mutexes, semaphores and elections.
 */
import type { Idempotency } from '@kvorum/common';
import type { Lease, RequestOptions } from '../leases/leases.ts';
import type { Locks } from './lock-directory.ts';

/** Options of a mutex, a semaphore or an election. */
export interface LockOptions {
  /**
   * The TTL of each claim's lease, in milliseconds: the time for which a crashed holder blocks the others. From one
   * second to one day. Default: 10,000.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Names the holder in `locks.list`, for everyone who may read the lock: one line of at most 256 bytes. Default: the
   * host name and the process id, as in "web-1 pid 4711".
   */
  readonly label?: string | undefined;
}

/** Options of a call that waits for a lock. */
export interface AcquireOptions {
  /** Stops waiting: the call rejects with `cancelled`. It has no effect once the lock is held. */
  readonly signal?: AbortSignal | undefined;
  /** Stops waiting after this many milliseconds: the call rejects with `timeout`. Default: no limit. */
  readonly timeoutMs?: number | undefined;
  /** Executes the request once for this key; a repetition gets the first result. @internal */
  readonly idempotency?: Idempotency | undefined;
}

/**
 * A held lock. Pass it as `guard` to a write, which then fails with `lock-lost` unless the lock is still held. Leaving
 * an `await using` block releases it, and never throws.
 */
export interface HeldLock extends AsyncDisposable {
  /** The lock's name, as it was given. */
  readonly name: string | Uint8Array;
  /** The fencing token. A later claim on the same lock has a higher one. */
  readonly token: number;
  /**
   * Aborts if the lock is lost, with a `KvorumError` as its reason: `lock-lost`, or `closed` if the client was closed.
   * {@link HeldLock.release} does not abort it. `signal.aborted` consults the clock, so it is correct right after the
   * process was paused.
   */
  readonly signal: AbortSignal;
  /** The lease behind the claim. Keys that are written with it are deleted when the lock is released or lost. */
  readonly lease: Lease;
  /**
   * Releases the lock. It is idempotent, and succeeds even if the lock was lost. If the call rejects because the
   * cluster is unreachable, the client keeps retrying until it is closed. `options.signal` only ends the wait, and is
   * ignored if it has already aborted.
   */
  release(options?: RequestOptions): Promise<void>;
}

/** A holder of a lock; the leader of an election. */
export interface LockHolder {
  /** The holder's fencing token. */
  readonly token: number;
  /** The value given to `campaign`; empty for a mutex or semaphore. */
  readonly value: Uint8Array;
  /** The value decoded as UTF-8. */
  readonly text: string;
}

/** The result of `state`. */
export interface LockState {
  /** The holders, in the order of their fencing tokens. */
  readonly holders: readonly LockHolder[];
  /** The number of claims that wait. */
  readonly waiting: number;
}

/**
 * A mutex or semaphore. Each attempt to acquire it queues a claim, and claims are served in order of arrival. It is not
 * reentrant.
 */
export interface Lock {
  /**
   * Waits for the lock, even while the cluster is unavailable.
   *
   * @returns The held lock. Call `release` when done, or declare it with `await using`.
   * @throws `timeout` or `cancelled`, after which the claim is withdrawn; `permits-mismatch` if the lock's other claims
   *   have a different number of permits.
   */
  acquire(options?: AcquireOptions): Promise<HeldLock>;
  /**
   * Takes the lock if it has a free permit, without waiting in the queue.
   *
   * @returns The held lock, or `undefined` if no permit is free.
   * @throws `permits-mismatch` if the lock's other claims have a different number of permits.
   */
  tryAcquire(options?: RequestOptions & Pick<AcquireOptions, 'idempotency'>): Promise<HeldLock | undefined>;
  /**
   * Acquires the lock, calls `body`, and releases the lock.
   *
   * @returns The result of `body`.
   * @throws The error of `body`; otherwise `lock-lost` if the lock was lost before `body` returned. Its outcome is
   *   `unknown`, because `body` has run.
   */
  run<Result>(body: (held: HeldLock) => Result | PromiseLike<Result>, options?: AcquireOptions): Promise<Result>;
  /** Returns the holders and the length of the queue. Linearizable. */
  state(options?: RequestOptions): Promise<LockState>;
}

/** The lock of an election's winner. */
export interface Leadership extends HeldLock {
  /** Lets the next candidate lead. The same as `release`. */
  resign(options?: RequestOptions): Promise<void>;
}

/** A mutex whose holder publishes a value, such as its address. */
export interface Election {
  /**
   * Waits until this candidate leads. Candidates lead in the order of their arrival.
   *
   * @param value - At most 1 KiB.
   * @returns The leadership. Its `signal` aborts if it is lost; call `resign` to give it up.
   * @throws `too-large` if `value` exceeds its limit; the errors of {@link Lock.acquire}.
   */
  campaign(value: string | Uint8Array, options?: AcquireOptions): Promise<Leadership>;
  /** Returns the leader, or `undefined` if there is none. Linearizable. */
  leader(options?: RequestOptions): Promise<LockHolder | undefined>;
  /**
   * Yields the current leader, then the leader after each change; `undefined` while there is none. A slow consumer
   * skips to the latest leader. The iteration ends when `signal` aborts or the client is closed.
   */
  observe(options?: { readonly signal?: AbortSignal | undefined }): AsyncIterableIterator<LockHolder | undefined>;
}

/** The part of `Client` that provides locks. Names follow the rules of keys, but a lock is not a key. */
export interface LockClient {
  /**
   * Returns a lock with one holder at a time. Sends no request.
   *
   * @throws `bad-request` or `too-large` for an invalid name or option.
   * @example
   * ```ts
   * await using held = await client.mutex('report').acquire();
   * await client.put('report/state', 'done', { guard: held });
   * ```
   */
  mutex(name: string | Uint8Array, options?: LockOptions): Lock;
  /**
   * Returns a lock with up to `permits` holders at a time, from 1 to 1,000. Sends no request.
   *
   * @throws `bad-request` or `too-large` for an invalid name, number of permits or option.
   */
  semaphore(name: string | Uint8Array, permits: number, options?: LockOptions): Lock;
  /**
   * Returns a leader election. Sends no request.
   *
   * @throws `bad-request` or `too-large` for an invalid name or option.
   */
  election(name: string | Uint8Array, options?: LockOptions): Election;
  /** Lists and breaks the locks of all clients. */
  readonly locks: Locks;
}
