/** A key's state before or after a recorded change, and the expiry with which a revert restores it. Stateless. */
import type { Expiry } from '@kvorum/common';
import { copyBytes, equalBytes, KEEP_EXPIRY, NO_EXPIRY } from '@kvorum/common';
import type { PastChange, PastExpiry } from '@kvorum/common/internal';

export interface KeyState {
  /** The key's value; undefined if it is absent. It is a copy, so that the state does not keep its page in memory. */
  readonly value: Uint8Array | undefined;
  readonly expiry: PastExpiry;
  /** The value's deadline in its group's log time, if the history has it. */
  readonly deadlineMs?: number | undefined;
  /**
   * The time from the read of the history to that deadline; negative once it has passed. Only a replaced value has it,
   * because a touch, which the history omits, may have moved the deadline that a value was written with.
   */
  readonly leftMs?: number | undefined;
}

export const ABSENT: KeyState = { value: undefined, expiry: undefined };

export function stateAfter({ value, details }: PastChange): KeyState {
  if (value === undefined) return ABSENT;
  const expiry = details?.decidedAt ? details.expiry : 'unknown';
  return { value: copyBytes(value), expiry, deadlineMs: details?.deadlineMs };
}

/** `logMs` is the log time of the change's page. Returns undefined if the history lacks the state. */
export function stateBefore({ previous, details }: PastChange, logMs: number | undefined): KeyState | undefined {
  if (previous === undefined) return details?.wasAbsent === true ? ABSENT : undefined;
  const value = copyBytes(previous.value);
  const expiry = details?.decidedAt ? details.previousExpiry : 'unknown';
  const deadlineMs = details?.previousDeadlineMs;
  if (deadlineMs === undefined || logMs === undefined) return { value, expiry };
  return { value, expiry, deadlineMs, leftMs: deadlineMs - logMs };
}

export function hasTtl({ expiry }: KeyState): boolean {
  return expiry !== undefined && expiry !== 'lease';
}

/**
 * Returns the expiry of a restored key, or `expired` if the value is past its deadline. The key keeps its present TTL
 * or lease if the value had a lease, or if the history lacks what the revert needs.
 */
export function expiryFor({ expiry, deadlineMs, leftMs }: KeyState, restoreTtl: boolean): Expiry | 'expired' {
  if (expiry === undefined) return NO_EXPIRY;
  const writtenTtlMs = typeof expiry === 'number' ? expiry : undefined;
  if (restoreTtl && writtenTtlMs !== undefined) return { type: 'ttl', ttlMs: writtenTtlMs };
  if (deadlineMs === undefined || leftMs === undefined) return KEEP_EXPIRY;
  // The new version records this TTL, so a later revert with `restoreTtl` gets the whole of it.
  if (leftMs > 0) return { type: 'past-deadline', deadlineMs, ttlMs: Math.max(leftMs, writtenTtlMs ?? 0) };
  return restoreTtl ? KEEP_EXPIRY : 'expired';
}

/** Whether a write of the target with this expiry would change nothing but the version. */
export function isRestored(present: KeyState, target: KeyState, expiry: Expiry | 'expired'): boolean {
  if (present.value === undefined || target.value === undefined) return present.value === target.value;
  if (!equalBytes(present.value, target.value)) return false;
  if (expiry === 'expired' || expiry.type === 'past-deadline') return present.deadlineMs === target.deadlineMs;
  return expiry.type === 'keep' || present.expiry === target.expiry;
}
