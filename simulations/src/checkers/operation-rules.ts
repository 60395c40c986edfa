/**
 * The rules for every single operation, under any faults: it ends by its deadline, measured on its client's clock, and
 * it ends with a result or an error that a correct client may report.
 */
import type { KvorumError } from '@kvorum/common';

/** How an operation ended. Times are those of its client's clock. */
export interface EndedOperation {
  /** A description for messages, such as `put of key-3`. */
  readonly name: string;
  readonly timeoutMs: number;
  readonly tookMs: number;
  /** The part of `tookMs` for which the client was paused. */
  readonly stoodStillMs: number;
  /**
   * `sent` counts the frames that the client's process sent during the operation. `sharers` is the highest number of
   * operations that the process had in flight at once.
   */
  readonly sent: number;
  readonly sharers: number;
  /** Whether the key or the value exceeds its size limit. */
  readonly tooLarge: boolean;
  readonly isRead: boolean;
  /** Undefined if the operation succeeded. */
  readonly error: Pick<KvorumError, 'code' | 'outcome' | 'message'> | undefined;
}

/**
 * An operation may end this long after its deadline, because deadlines are checked periodically and a turn takes time.
 */
const LATE_MS_MAX = 50;
/** An operation may end this long before its deadline, because timers and clocks round. */
const EARLY_MS_MAX = 1;

/**
 * The bounds on an operation's requests. A client retries only after a pause, and follows only a few leader hints in
 * each attempt.
 */
const SENT_AT_ONCE_MAX = 8;
const SENT_PER_MS_MAX = 0.25;

/**
 * The errors that a caller may see, each with its required outcome. The client must recover from all other errors
 * itself.
 */
const errorsOfCorrectClients: Readonly<Record<string, KvorumError['outcome']>> = {
  unavailable: 'not-applied',
  timeout: 'unknown',
  'outcome-unknown': 'unknown',
};

/** Describes the first rule that the operation broke. Returns undefined if it broke none. */
export function operationComplaint({
  name,
  timeoutMs,
  tookMs,
  stoodStillMs,
  sent,
  sharers,
  tooLarge,
  isRead,
  error,
}: EndedOperation): string | undefined {
  const took = (): string => `${tookMs.toFixed(1)} ms, its time is ${timeoutMs} ms`;
  if (tookMs - stoodStillMs > timeoutMs + LATE_MS_MAX) return `a ${name} ended after ${took()}`;
  if (sent > sharers * (SENT_AT_ONCE_MAX + SENT_PER_MS_MAX * tookMs))
    return `a ${name} took ${sent} requests, of ${sharers} operations, in ${tookMs.toFixed(1)} ms`;
  if (error?.code === 'too-large' && tooLarge) return undefined;
  if (error === undefined) return tooLarge ? `a ${name} was taken, though it is too large` : undefined;
  const outcome = errorsOfCorrectClients[error.code];
  if (outcome === undefined) return `a ${name} ended with ${error.code}, which no caller is to see: ${error.message}`;
  if (error.code === 'outcome-unknown' && isRead)
    return `a ${name} ended with an unknown outcome, which a read has not`;
  if (error.outcome !== outcome) return `a ${name} ended with ${error.code} and the outcome ${error.outcome}`;
  // A client tries as long as it may; only the loss of its session ends it earlier.
  if (error.code !== 'outcome-unknown' && tookMs < timeoutMs - EARLY_MS_MAX)
    return `a ${name} was given up after ${took()}: ${error.message}`;
  return undefined;
}
