/**
 * The gateway's limits. docs/reference/redis.md lists those that users meet. Those that follow the memory budget are in
 * the settings.
 */
import { defaultLimits, TRANSACTION_OPERATIONS_MAX } from '@kvorum/common';
import { EXTENDED_TRANSACTION_STEPS_MAX } from '@kvorum/common/internal';

const KIB = 1024;
const MIB = 1024 * KIB;

export const { keyBytesMax: KEY_BYTES_MAX, valueBytesMax: VALUE_BYTES_MAX } = defaultLimits;
/** The longest string, hash value, list element or stream field. */
export const TEXT_BYTES_MAX = 8 * MIB;

/** The longest name whose stored key, with its prefix, fits `KEY_BYTES_MAX`. It bounds channels. */
export const NAME_BYTES_MAX = 1000;

/** About the memory of an argument, besides its bytes. */
export const ARGUMENT_BYTES = 32;
/**
 * The size of one command, or all commands of a MULTI, with `ARGUMENT_BYTES` for each argument. Beyond this, the
 * request is large.
 */
export const REQUEST_BYTES_MAX = 2 * MIB;
/** An unfinished command of a connection that is not authenticated. */
export const ANONYMOUS_REQUEST_BYTES_MAX = 16 * KIB;
export const INLINE_BYTES_MAX = 64 * KIB;
/** The patterns of one command. */
export const PATTERN_BYTES_MAX = 4 * KIB;

/** What one transaction reads, and what it replies, at any budget. */
export const RESULT_BYTES_MAX = 32 * MIB;
/**
 * About the memory of a page of keys from every partition. A reply of SCAN also ends with the key that reaches this
 * size.
 */
export const LISTING_BYTES = MIB;
/** Requests join a transaction up to these sizes, which the ordinary form holds. */
export const BATCH_KEYS_MAX = TRANSACTION_OPERATIONS_MAX;
export const BATCH_BYTES_MAX = MIB;
/** The checks and changes above which a commit can pause its replicas, and is announced as a large request is. */
export const UNANNOUNCED_STEPS_MAX = 4000;
/** A transaction is retried for so long. */
export const RETRY_MS_MAX = 10_000;
/** How long a large request is retried. */
export const LARGE_RETRY_MS_MAX = 120_000;

/** A connection is not read while so much of its input waits. */
export const INPUT_BYTES_MAX = MIB;
/** How long a connection may read nothing while its commands wait for its unread replies. It is then closed. */
export const STALL_MS_MAX = 10_000;

/**
 * How long the watch of subscribers or blocked clients may be stale, unless `redisWaitMs` is longer. They are then
 * disconnected, so that they can try another node.
 */
export const CUT_OFF_MS_MAX = 20_000;

/** What one script or MULTI may take. */
export interface RunLimits {
  readonly isLarge: boolean;
  /** The size of the request, counted like `REQUEST_BYTES_MAX`. */
  readonly requestBytesMax: number;
  readonly keysMax: number;
  /** What it reads, and what a script passes to commands. */
  readonly resultBytesMax: number;
  /** The budget that sizes what a thread keeps between batches: its page cache and its garbage. */
  readonly threadBytesMax: number;
  /** The CPU time of one run. */
  readonly runMs: number;
  /** The time for all its attempts. */
  readonly retryMs: number;
}

export function ordinaryLimits(resultBytesMax: number): RunLimits {
  const sizes = { requestBytesMax: REQUEST_BYTES_MAX, keysMax: EXTENDED_TRANSACTION_STEPS_MAX, resultBytesMax };
  return { isLarge: false, ...sizes, threadBytesMax: resultBytesMax, runMs: 2000, retryMs: RETRY_MS_MAX };
}

/**
 * What a few plain commands may send and read at any budget: one value of the greatest length, and small ones beside
 * it.
 */
export const PLAIN_BYTES_MIN = 9 * MIB;

/** The limits of the one large request that a gateway runs at a time. */
export function largeLimits(resultBytesMax: number): RunLimits {
  const share = resultBytesMax / RESULT_BYTES_MAX;
  return {
    isLarge: true,
    requestBytesMax: Math.max(REQUEST_BYTES_MAX, Math.floor(48 * MIB * share)),
    // At any budget, a request may have as many blind writes as reads.
    keysMax: Math.max(2 * EXTENDED_TRANSACTION_STEPS_MAX, Math.floor(132_000 * share)),
    resultBytesMax: Math.floor(resultBytesMax * (1 + 2 * share)),
    threadBytesMax: resultBytesMax,
    runMs: 30_000,
    retryMs: LARGE_RETRY_MS_MAX,
  };
}

/** Adds a second remedy to a refusal that ends with one, if a small memory budget has lowered the limit. */
export function withMemoryRemedy(refusal: string, resultBytesMax: number): string {
  return resultBytesMax < RESULT_BYTES_MAX ? `${refusal}, or raise --memory` : refusal;
}
