/** The reasons of errors. The code that refuses an operation states the reason, which travels beside the message. */

/**
 * Tells apart the causes of errors that share a code. Later releases may add reasons.
 * docs/reference/errors.md is generated from these comments.
 */
export type ErrorReason =
  /** The write would exceed the quota of a prefix. Delete keys or raise the quota. */
  | 'quota'
  /** The write would add data to full disks. Delete keys or add space. */
  | 'disk'
  /** A key, a prefix, the bound of a range or a lock's name is too long. */
  | 'key-size'
  /** A value or a lock's label is too long. */
  | 'value-size'
  /** A transaction or another request has too many bytes, steps or partitions. Split it. */
  | 'request-size'
  /** The request reads or returns too many bytes. Read fewer keys at once. */
  | 'result-size'
  /** The cluster cannot hold more tokens, quotas, indexes or prefixes with history settings. Remove unused ones. */
  | 'table-full'
  /** A limit on leases, lock claims or the keys of a lease is reached. */
  | 'leases'
  /** The connection has too many watches. Close some, or watch a common prefix. */
  | 'watches'
  /** The key holds a large collection or string of the Redis port. Read it with a Redis client. */
  | 'large-redis-value';

/** The code of each reason. A reason's position is its number in a frame, so new reasons are appended. @internal */
export const reasonCodes = {
  quota: 'too-large',
  disk: 'too-large',
  'key-size': 'too-large',
  'value-size': 'too-large',
  'request-size': 'too-large',
  'result-size': 'too-large',
  'table-full': 'too-large',
  leases: 'limit-exceeded',
  watches: 'limit-exceeded',
  'large-redis-value': 'unsupported',
} as const satisfies Record<ErrorReason, string>;

/** @internal */
export const errorReasons = Object.keys(reasonCodes) as ErrorReason[];

/** The codes with which a node always states a reason. @internal */
export type LimitCode = 'too-large' | 'limit-exceeded';

export function isLimitCode(code: string): code is LimitCode {
  return code === 'too-large' || code === 'limit-exceeded';
}
