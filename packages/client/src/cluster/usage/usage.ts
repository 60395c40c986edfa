/** The options and results of `du`, and the calls that administer quotas. */
import type { ClusterOptions } from '../cluster.ts';
import type { Bytes, CallOptions } from '../../calls/key-value.ts';

/** Options of `du`. `timeoutMs` applies to each page. */
export interface UsageOptions extends CallOptions {
  /** Counts only the keys that begin with this prefix. Default: all. */
  readonly prefix?: Bytes | undefined;
  /** What ends a segment of a name. Default: both `/` and `:`. The `#index#` in the keys of an index also ends one. */
  readonly separator?: Bytes | readonly Bytes[] | undefined;
  /** The number of entries to return, at most 10,000. Default: 100. */
  readonly limit?: number | undefined;
}

/** A number of live keys, and the size of their names and values. A Redis collection is one key, with all its pages. */
export interface Usage {
  readonly keys: number;
  readonly bytes: number;
}

/** The keys that share the next segment of their names, or a key without a further separator. */
export interface UsageEntry extends Usage {
  /** The name up to the end of that segment, with the prefix and the separator. */
  readonly name: Uint8Array;
  /** The name as UTF-8 text. */
  readonly nameText: string;
  /** The database of the Redis port. The keys of the library are in database 0. */
  readonly database: number;
}

/** The result of `du`. Its own `keys` and `bytes` are the totals. */
export interface UsageReport extends Usage {
  /** The largest entries, by descending size. */
  readonly entries: readonly UsageEntry[];
  /** The sum of the entries beyond `limit`, and their number. */
  readonly others: Usage & { readonly entries: number };
  /** Whether a partition was written to while it was counted, so that the figures need not be those of one moment. */
  readonly isEstimate: boolean;
}

/** The limits of a quota. An absent one stays as it is, and `null` removes it. */
export interface QuotaLimits<Size extends number | string = number> {
  /** A number of bytes. `setQuota` also takes a size such as `'16G'`. */
  readonly bytes?: Size | null | undefined;
  /** The maximum number of keys. */
  readonly keys?: number | null | undefined;
}

/** A quota, and what its prefix holds in all databases. */
export interface QuotaUsage extends Usage {
  readonly prefix: string;
  /** The limit on `bytes`; `undefined` if there is none. */
  readonly bytesMax?: number | undefined;
  /** The limit on `keys`; `undefined` if there is none. */
  readonly keysMax?: number | undefined;
  /** Whether the figures are too low, because a partition does not answer or still counts for a new quota. */
  readonly isEstimate: boolean;
}

/** The calls of `client.cluster` for quotas. */
export interface QuotaAdministration {
  /**
   * Returns the quotas with their current usage, ordered by prefix. A partition that does not answer sets `isEstimate`
   * instead of failing the call.
   */
  quotas(options?: ClusterOptions): Promise<QuotaUsage[]>;
  /**
   * Limits the number or size of the keys under a prefix, or removes the quota with `null`. A write that would exceed
   * the quota fails with `too-large`. Needs the role `admin`.
   *
   * @returns The quota and its usage, once the existing keys are counted; `undefined` if the quota was removed.
   * @throws `bad-request` if `limits` has neither `bytes` nor `keys`.
   * @example
   * ```ts
   * await client.cluster.setQuota('logs/', { bytes: '16GiB', keys: 1_000_000 });
   * ```
   */
  setQuota(
    prefix: string,
    limits: QuotaLimits<number | string> | null,
    options?: ClusterOptions,
  ): Promise<QuotaUsage | undefined>;
}
