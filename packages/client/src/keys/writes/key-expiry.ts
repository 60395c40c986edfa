/**
 * The public interface for reading and changing the TTL of a key.
 */
import type { Version } from '@kvorum/common';
import type { Bytes, CallOptions, GuardOptions, ServedBy } from '../../calls/key-value.ts';

/** The result of `touch` and `persist`. */
export interface TouchResult {
  /** False if the key is absent; nothing was changed then. */
  readonly existed: boolean;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/** The lifetime of an existing key. */
export interface TtlResult {
  /** The version of the key's last write. */
  readonly version: Version;
  /** The time left until the key's TTL or lease ends; `undefined` if the key does not expire. */
  readonly expiresInMs: number | undefined;
  /** The id of the lease that the key is attached to. */
  readonly lease: string | undefined;
  /** The node and revision that served the operation. */
  readonly served: ServedBy;
}

/** The part of `Client` that reads and changes the TTL of a key. */
export interface KeyExpiry {
  /**
   * Makes a key expire `ttlMs` from now, in place of its current TTL or lease. Its value and version stay, and watchers
   * get no event.
   *
   * @param ttlMs - From 100 ms to 10,000 years.
   * @returns Whether the key existed. An absent key is not an error.
   * @throws `bad-request` for an invalid `ttlMs`; `lock-lost` if `guard` no longer holds its lock.
   */
  touch(key: Bytes, ttlMs: number, options?: GuardOptions): Promise<TouchResult>;
  /**
   * Removes the TTL or lease of a key, so that it no longer expires. Its value and version stay.
   *
   * @returns Whether the key existed. An absent key is not an error.
   * @throws `lock-lost` if `guard` no longer holds its lock.
   */
  persist(key: Bytes, options?: GuardOptions): Promise<TouchResult>;
  /**
   * Reads the remaining lifetime of a key.
   *
   * @returns The key's version, its remaining time and its lease, or `undefined` if the key is absent.
   */
  ttl(key: Bytes, options?: CallOptions): Promise<TtlResult | undefined>;
}
