/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The public interface of leases.
 */
import type { Idempotency } from '@kvorum/common';

/** Options of a request about a lease or a lock. */
export interface RequestOptions {
  /** Cancels the request. It rejects with the code `cancelled` and the signal's reason as `cause`. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout in milliseconds, including retries; `Infinity` for none. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** Options of `client.lease`. `signal` and `timeoutMs` apply to the grant, not to the lease. */
export interface LeaseOptions extends RequestOptions {
  /** The time that the lease lives after each renewal, in milliseconds: from one second to one day. */
  readonly ttlMs: number;
  /**
   * With `false` the client neither renews the lease nor revokes it on `close`, so another process can take it over by
   * its id. Default: true.
   */
  readonly renew?: boolean | undefined;
  /** Executes the request once for this key; a repetition gets the first result. @internal */
  readonly idempotency?: Idempotency | undefined;
}

/**
 * A lease that this client holds. Keys that are written with it are deleted when it expires or is revoked. Leaving an
 * `await using` block revokes it, and never throws.
 *
 * The first write with a lease to each further partition costs four extra round trips. A client that does not hold the
 * lease pays two for each later write.
 */
export interface Lease extends AsyncDisposable {
  /** The lease's id. Any client of the same principal, such as one with the same access token, can use it. */
  readonly id: string;
  /** The time that the lease lives after each renewal, in milliseconds. */
  readonly ttlMs: number;
  /**
   * Aborts when the lease can no longer be relied on, with a `KvorumError` as its reason: `lease-expired` if the lease
   * was lost or `heldUntil` has passed, even if no server answers; `closed` if the client was closed; `cancelled` after
   * {@link Lease.revoke}. `signal.aborted` consults the clock, so it is correct right after the process was paused.
   */
  readonly signal: AbortSignal;
  /**
   * The time until which the lease is guaranteed not to expire, on the clock of `performance.now()`. Each renewal
   * extends it. It is in the past once `signal` has aborted.
   */
  readonly heldUntil: number;
  /**
   * Ends the lease and deletes its keys. It is idempotent, and succeeds even if the lease has already expired.
   * `options.signal` only ends the wait, and is ignored if it has already aborted. If the call rejects because the
   * cluster is unreachable, the client keeps retrying until it is closed.
   */
  revoke(options?: RequestOptions): Promise<void>;
}

/** The state of a lease in the cluster. */
export interface LeaseInfo {
  /** The lease's id: 14 hexadecimal digits. */
  readonly id: string;
  /** The time that the lease lives after each renewal, in milliseconds. */
  readonly ttlMs: number;
  /** The time until the lease expires, unless it is renewed. */
  readonly remainingMs: number;
}

/** The result of `leases.get`. */
export interface LeaseDetails extends LeaseInfo {
  /** The number of keys that are attached to the lease. */
  readonly keyCount: number;
}

/**
 * Manages leases by id, for processes that hold no {@link Lease}. A call on a lease of another principal rejects with
 * `forbidden`.
 */
export interface Leases {
  /**
   * Returns the state of a lease, or `undefined` if it has expired or was revoked.
   *
   * @throws `bad-request` for a malformed id.
   */
  get(id: string, options?: RequestOptions): Promise<LeaseDetails | undefined>;
  /**
   * Returns this principal's leases, including those of its locks. A namespace lists only the leases that were granted
   * within it. The partitions are not read at one instant.
   */
  list(options?: RequestOptions): Promise<LeaseInfo[]>;
  /**
   * Renews a lease once.
   *
   * @returns The renewed lease, whose `remainingMs` is its full TTL.
   * @throws `lease-expired` if the lease has expired or was revoked.
   */
  renew(id: string, options?: RequestOptions): Promise<LeaseInfo>;
  /**
   * Renews a lease, and keeps renewing it in the background. `close` stops the renewals, but does not revoke the lease.
   *
   * @returns The lease, whose `signal` aborts if it is lost.
   * @throws `lease-expired` if the lease has expired or was revoked.
   */
  keep(id: string, options?: RequestOptions): Promise<Lease>;
  /**
   * Ends a lease and deletes its keys.
   *
   * @returns `existed: false` if the lease had already ended, which is not an error.
   * @throws `bad-request` for a malformed id.
   */
  revoke(id: string, options?: RequestOptions): Promise<{ readonly existed: boolean }>;
}

/** The part of `Client` that manages leases. */
export interface LeaseClient {
  /**
   * Grants a lease, and renews it until it is revoked or lost, or the client is closed.
   *
   * @returns The lease. Pass it as the option `lease` of a write to attach the key to it.
   * @throws `bad-request` for a missing or invalid `ttlMs`; `limit-exceeded` if the limit on leases is reached.
   * @example
   * ```ts
   * await using lease = await client.lease({ ttlMs: 10_000 });
   * await client.put('services/api/1', '10.0.0.7:8080', { lease });
   * ```
   */
  lease(options: LeaseOptions): Promise<Lease>;
  /** Inspects, renews and revokes leases by id. */
  readonly leases: Leases;
}
