/** The gateway's limits. docs/guide/redis.md lists those that users meet. Those that follow the memory budget are in the settings. */
import { defaultLimits } from '@kvorum/common';

const KIB = 1024;
const MIB = 1024 * KIB;

export const { keyBytesMax: KEY_BYTES_MAX, valueBytesMax: VALUE_BYTES_MAX } = defaultLimits;

/** About the memory of an argument, besides its bytes. */
export const ARGUMENT_BYTES = 32;
/** One command, or all commands of a MULTI, with `ARGUMENT_BYTES` for each argument. */
export const REQUEST_BYTES_MAX = 2 * MIB;
/** An unfinished command of a connection that is not authenticated. */
export const ANONYMOUS_REQUEST_BYTES_MAX = 16 * KIB;
export const INLINE_BYTES_MAX = 64 * KIB;
/** The patterns of one command. */
export const PATTERN_BYTES_MAX = 4 * KIB;

/** What one transaction reads, and what it replies, at any budget. */
export const RESULT_BYTES_MAX = 32 * MIB;
/** Requests join a transaction up to these sizes, which the cluster accepts. */
export const BATCH_KEYS_MAX = 1000;
export const BATCH_BYTES_MAX = MIB;
/** A transaction is retried for so long. */
export const RETRY_MS_MAX = 10_000;

/** A connection is not read while so much of its input waits. */
export const INPUT_BYTES_MAX = MIB;
/** A connection whose commands wait for its unread replies is closed if it reads nothing for so long. */
export const STALL_MS_MAX = 10_000;

/** One script, or one MULTI. */
export const RUN_MS_MAX = 2000;
