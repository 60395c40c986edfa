/** The gateway's limits. docs/guide/redis.md lists those that users meet. */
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

/** What one transaction reads, and what it replies. */
export const RESULT_BYTES_MAX = 32 * MIB;
/** What all running transactions read together, besides one that has waited for its turn. */
export const READ_BYTES_MAX = 32 * MIB;
/** Requests join a transaction up to these sizes, which the cluster accepts. */
export const BATCH_KEYS_MAX = 1000;
export const BATCH_BYTES_MAX = MIB;
/** A transaction is retried for so long. */
export const RETRY_MS_MAX = 10_000;

/** A connection is not read while so much of its input waits. */
export const INPUT_BYTES_MAX = MIB;
/** A connection's commands wait while so many of its replies do. Some clients send a whole pipeline before they read. */
export const OUTPUT_BYTES_MAX = 32 * MIB;
/** A connection whose commands wait for that reason is closed if it reads nothing for so long. */
export const STALL_MS_MAX = 10_000;
/** For all connections together. Beyond it, the one that holds the most is closed. */
export const BUFFERED_BYTES_MAX = 256 * MIB;

/** One script, or one MULTI. */
export const RUN_MS_MAX = 2000;
/** For the scripts of EVAL, and again for those of SCRIPT LOAD and EVALSHA. */
export const SCRIPT_CACHE_BYTES_MAX = 16 * MIB;
export const SCAN_CURSOR_BYTES_MAX = 8 * MIB;
