/**
 * Expected failures: stable codes, and what each says about the operation's outcome.
 */
import type { ErrorReason } from './reasons.ts';

/** Whether an operation that failed may have taken effect. */
export type Outcome = 'not-applied' | 'unknown';

/** docs/reference/errors.md is generated from these comments. */
export type ErrorCode =
  /** This node does not lead the group. The client follows the hint to the leader. */
  | 'not-leader'
  /** The key belongs to another group in this node's layout. The client refreshes its layout. */
  | 'wrong-group'
  /** A queue is full. Reduce concurrency or retry later. */
  | 'busy'
  /**
   * A key, value or frame exceeds the limit that the message names, or a write would add data to full disks or a full
   * quota.
   */
  | 'too-large'
  /** The request is invalid, such as one with an empty key. */
  | 'bad-request'
  /** The session is unknown or has expired, so this attempt was not executed. The client opens a new session. */
  | 'session-expired'
  /** No server or no quorum could be reached. */
  | 'unavailable'
  /**
   * The write may have been applied, or may still be; a read cannot rule that out. Repeat it only with its idempotency
   * key.
   */
  | 'outcome-unknown'
  /** The deadline passed while the operation was in flight. */
  | 'timeout'
  /** The abort signal fired. The outcome is unknown if the write had been sent. */
  | 'cancelled'
  /** The client was closed. The outcome is unknown if the write had been sent. */
  | 'closed'
  /**
   * The protocol of the key's group does not offer this operation or read level, or only the Redis port can read the
   * value.
   */
  | 'unsupported'
  /** `add` found a value that is not a 64-bit decimal integer. */
  | 'not-a-number'
  /** The result of `add` would not fit into 64 bits, or into the given `min` and `max`. */
  | 'out-of-range'
  /** A client, a server or the cluster version is too old. The message names what to upgrade. */
  | 'unsupported-version'
  /** The replica did not catch up in time with what the read must see. */
  | 'behind'
  /** The client or its session token belongs to another cluster, or to a state that this cluster never had. */
  | 'foreign-session'
  /** The cluster needs a token, and it is missing, unknown, expired or revoked. */
  | 'unauthenticated'
  /** The token's role or key prefixes do not allow the request, or the lease belongs to another token. */
  | 'forbidden'
  /** The keys and lock names of a transaction do not share a `{tag}`, as a protocol without a log requires. */
  | 'cross-partition'
  /** Concurrent writes invalidated every attempt of a transaction or of a snapshot. */
  | 'conflict'
  /** The lease has expired, was revoked or never existed. */
  | 'lease-expired'
  /** The lock is not held with the given fencing token. */
  | 'lock-lost'
  /** The lock is in use with another number of permits. */
  | 'permits-mismatch'
  /** A limit on leases, lock claims, the keys of a lease or watches is reached. */
  | 'limit-exceeded'
  /** A value does not fit the codec or schema of its bucket. */
  | 'invalid-value'
  /**
   * A cursor is damaged, stale, or from another query. A watch also refuses a cursor that is ahead of this cluster, or
   * that belongs to another cluster unless this one was restored from a backup.
   */
  | 'bad-cursor'
  /** The idempotency key was used for a different request in the last ten minutes. That request was executed. */
  | 'idempotency-conflict'
  /**
   * A snapshot was not read for a minute, reached its maximum lifetime, or lost a node that held it. Start the read
   * again.
   */
  | 'snapshot-expired'
  /**
   * The history has no such version of the key, or does not reach back to the moment. The message says what is
   * retained.
   */
  | 'not-in-history'
  /**
   * The idempotency key is too old to prevent a second execution, or a purge has erased its result. An earlier attempt
   * may have applied the write.
   */
  | 'idempotency-expired'
  /** A bucket's `create` found that the key exists. */
  | 'already-exists'
  /** Another record of the bucket has the same value in a unique index. */
  | 'unique-violation'
  /**
   * An index is not ready, and the scan of its bucket timed out. Await `reindex()`, unless the reason is `table-full`.
   */
  | 'index-not-built';

interface CodeFacts {
  readonly retryable: boolean;
  readonly outcome: Outcome;
}

const facts: Record<ErrorCode, CodeFacts> = {
  'not-leader': { retryable: true, outcome: 'not-applied' },
  'wrong-group': { retryable: true, outcome: 'not-applied' },
  busy: { retryable: true, outcome: 'not-applied' },
  'too-large': { retryable: false, outcome: 'not-applied' },
  'bad-request': { retryable: false, outcome: 'not-applied' },
  'session-expired': { retryable: true, outcome: 'not-applied' },
  unavailable: { retryable: true, outcome: 'not-applied' },
  'outcome-unknown': { retryable: true, outcome: 'unknown' },
  timeout: { retryable: true, outcome: 'unknown' },
  cancelled: { retryable: true, outcome: 'not-applied' },
  closed: { retryable: false, outcome: 'not-applied' },
  unsupported: { retryable: false, outcome: 'not-applied' },
  'not-a-number': { retryable: false, outcome: 'not-applied' },
  'out-of-range': { retryable: false, outcome: 'not-applied' },
  'unsupported-version': { retryable: false, outcome: 'not-applied' },
  behind: { retryable: true, outcome: 'not-applied' },
  'foreign-session': { retryable: false, outcome: 'not-applied' },
  unauthenticated: { retryable: false, outcome: 'not-applied' },
  forbidden: { retryable: false, outcome: 'not-applied' },
  'cross-partition': { retryable: false, outcome: 'not-applied' },
  conflict: { retryable: true, outcome: 'not-applied' },
  'lease-expired': { retryable: false, outcome: 'not-applied' },
  'lock-lost': { retryable: false, outcome: 'not-applied' },
  'permits-mismatch': { retryable: false, outcome: 'not-applied' },
  'limit-exceeded': { retryable: false, outcome: 'not-applied' },
  'invalid-value': { retryable: false, outcome: 'not-applied' },
  'bad-cursor': { retryable: false, outcome: 'not-applied' },
  'idempotency-conflict': { retryable: false, outcome: 'not-applied' },
  'snapshot-expired': { retryable: true, outcome: 'not-applied' },
  'not-in-history': { retryable: false, outcome: 'not-applied' },
  'idempotency-expired': { retryable: false, outcome: 'unknown' },
  'already-exists': { retryable: false, outcome: 'not-applied' },
  'unique-violation': { retryable: false, outcome: 'not-applied' },
  'index-not-built': { retryable: false, outcome: 'not-applied' },
};

/** The codes in wire order. A code's index is its number in a frame, so new codes are appended. */
export const errorCodes = Object.keys(facts) as ErrorCode[];

/** Whether the error is due to disk space or a quota. @internal */
export function isSpaceRefusal({ reason }: KvorumError): boolean {
  return reason === 'disk' || reason === 'quota';
}

/**
 * Why an operation is `unavailable`: its deadline passed, or no seed could be reached because a server has too many
 * connections, the local port is unusable, nothing listens at an address, or for another reason.
 *
 * @internal
 */
export type Symptom = 'deadline' | 'connection-limit' | 'local-port' | 'no-server' | 'unreachable';

export interface KvorumErrorOptions {
  readonly cause?: unknown;
  /** Overrides the code's usual outcome, for instance a deadline that passed before anything was sent. */
  readonly outcome?: Outcome;
  /** By default, the reason of a `cause` with the same code. */
  readonly reason?: ErrorReason | undefined;
  /** @internal */
  readonly symptom?: Symptom | undefined;
}

/** A failure that a caller is expected to handle; `code`, `reason`, `retryable` and `outcome` are its contract. */
export class KvorumError extends Error {
  override readonly name = 'KvorumError';
  /** The kind of failure. Codes are stable, so test this instead of the message. */
  readonly code: ErrorCode;
  /** Whether a later attempt may succeed. Check `outcome` before repeating a write, which may have been applied. */
  readonly retryable: boolean;
  /** `not-applied` if the operation had no effect; `unknown` if a write may have taken effect, or still may. */
  readonly outcome: Outcome;
  /** Which cause of its code the error has, such as `quota` for `too-large`. Most codes have no reasons. */
  declare readonly reason?: ErrorReason;
  /** The method of the client that failed, such as `put` or `mutex.acquire`. */
  declare readonly operation?: string;
  /** The key, prefix or lock name of that call: text, unless its bytes are not UTF-8. */
  declare readonly key?: string | Uint8Array;
  /** Why the operation is `unavailable`. Not enumerable. @internal */
  declare readonly symptom?: Symptom;

  constructor(code: ErrorCode, message: string, options: KvorumErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.retryable = facts[code].retryable;
    this.outcome = options.outcome ?? facts[code].outcome;
    const reason = options.reason ?? inheritedReason(code, options.cause);
    if (reason !== undefined) this.reason = reason;
    if (options.symptom !== undefined) Object.defineProperty(this, 'symptom', { value: options.symptom });
  }

  /** The message without the operation and key at its end. */
  get detail(): string {
    return this.message;
  }
}

function inheritedReason(code: ErrorCode, cause: unknown): ErrorReason | undefined {
  return cause instanceof KvorumError && cause.code === code ? cause.reason : undefined;
}
