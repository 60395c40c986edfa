/**
 * The public interface for deleting keys by prefix.
 */
import type { Bytes, CallOptions } from '../../calls/key-value.ts';

/** Options of `deletePrefix`. `timeoutMs` applies to each batch. */
export interface DeletePrefixOptions extends CallOptions {
  /** Allows the empty prefix, which deletes every key. */
  readonly all?: boolean | undefined;
  /** Called after each batch that deleted keys, with the number deleted so far. */
  readonly onProgress?: ((deleted: number) => void) | undefined;
}

/** The result of `deletePrefix`. */
export interface DeletePrefixResult {
  /** The number of deleted keys. */
  readonly deleted: number;
}

/** The part of `Client` that deletes keys by prefix. */
export interface PrefixDeletion {
  /**
   * Deletes the keys that start with a prefix, in batches of at most 1,000. Not atomic: readers may see some keys
   * deleted and others not, and a key that is written meanwhile may survive. A second call after a failure deletes the
   * rest, and any key written under the prefix since.
   *
   * @returns The number of deleted keys, as `deleted`.
   * @throws `bad-request` for an empty prefix without `all`. Once a key has been deleted, every error has the outcome
   *   `unknown`, and its message gives the last count of `onProgress`.
   */
  deletePrefix(prefix: Bytes, options?: DeletePrefixOptions): Promise<DeletePrefixResult>;
}
