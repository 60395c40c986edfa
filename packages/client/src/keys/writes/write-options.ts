/**
 * Validates the expiry and guard of a write, and converts them to their wire form.
 */
import type { Expiry, TransactionCheck } from '@kvorum/common';
import {
  failureText,
  KEEP_EXPIRY,
  KEY_TTL_MS_MAX,
  KEY_TTL_MS_MIN,
  KvorumError,
  NO_EXPIRY,
  parseLeaseId,
} from '@kvorum/common';
import { badArgument, badRequest, checkFlag, checkOptions, describe } from '../../calls/options/arguments.ts';
import type { ExpiryOptions, Guard, GuardOptions, WriteOptions } from '../../calls/key-value.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';

/** The property of a held lock that has its name with the namespace's prefix. */
export const STORED_NAME = Symbol.for('kvorum.storedLockName');

/** False for a plain write. */
export function hasExpiryOrGuard(options: WriteOptions): boolean {
  const { ttlMs, keepTtl, lease } = options;
  return ttlMs !== undefined || keepTtl !== undefined || lease !== undefined || 'guard' in options;
}

/** Returns `usual` if the options say nothing about expiry. */
export function checkExpiry(options: ExpiryOptions, usual: Expiry): Expiry {
  const { ttlMs, keepTtl, lease } = checkOptions(options);
  checkFlag('keepTtl', keepTtl);
  if (Number(ttlMs !== undefined) + Number(lease !== undefined) + Number(keepTtl === true) > 1)
    throw badRequest('give only one of ttlMs, keepTtl and lease; only add and update take ttlMs with keepTtl');
  if (ttlMs !== undefined) return ttlExpiry(ttlMs);
  if (lease !== undefined) return leaseExpiry(lease);
  if (keepTtl === true) return KEEP_EXPIRY;
  return keepTtl === false && usual.type === 'keep' ? NO_EXPIRY : usual;
}

/** Like `checkExpiry`, but accepts `ttlMs` together with `keepTtl`: the TTL then applies only to a new key. */
export function checkCounterExpiry(options: ExpiryOptions): Expiry {
  const { ttlMs, keepTtl, lease } = checkOptions(options);
  if (ttlMs === undefined || keepTtl !== true || lease !== undefined) return checkExpiry(options, KEEP_EXPIRY);
  checkExpiry({ ...options, keepTtl: undefined }, KEEP_EXPIRY);
  return { type: 'initial-ttl', ttlMs };
}

export function ttlExpiry(ttlMs: unknown): Expiry {
  if (typeof ttlMs === 'number' && Number.isInteger(ttlMs) && ttlMs >= KEY_TTL_MS_MIN && ttlMs <= KEY_TTL_MS_MAX)
    return { type: 'ttl', ttlMs };
  const range = `from ${KEY_TTL_MS_MIN} to ${KEY_TTL_MS_MAX} (10,000 years)`;
  throw badArgument(`ttlMs must be a whole number of milliseconds ${range}`, ttlMs);
}

function leaseExpiry(given: unknown): Expiry {
  const { id = given, signal } = Object(given) as { readonly id?: unknown; readonly signal?: AbortSignal };
  const lease = typeof id === 'string' ? parseLeaseId(id) : undefined;
  if (lease === undefined) throw badArgument('lease must be a lease or its id of 14 hexadecimal digits', id);
  // A handle reports the loss a little before the servers end the lease, and nobody renews it afterwards.
  // A closing client aborts the signal early, and renews the lease while started calls finish.
  if (signal?.aborted === true && (signal.reason as Partial<KvorumError> | undefined)?.code !== 'closed')
    throw new KvorumError('lease-expired', failureText('lease-expired'), { cause: signal.reason });
  return { type: 'lease', lease };
}

/** Undefined only if the options have no `guard` at all: an undefined one is usually a lock that was not acquired. */
export function guardOf(options: GuardOptions, scope: KeyScope): TransactionCheck | undefined {
  return 'guard' in options ? guardCheck(options.guard, scope) : undefined;
}

/** A held lock names itself in every namespace. The name of any other guard is one of `scope`. */
export function guardCheck(
  guard: (Guard & { readonly [STORED_NAME]?: Uint8Array }) | undefined | null,
  scope: KeyScope,
): TransactionCheck {
  if (guard === undefined || guard === null)
    throw badRequest(
      `the guard is ${describe(guard)}; check that the lock was acquired, or omit the guard to write without one`,
    );
  if (typeof guard !== 'object' || guard.name === undefined)
    throw badArgument('a guard must be a held lock or { name, token }', guard);
  const { name, token } = guard;
  if (!Number.isSafeInteger(token) || token < 1) throw badArgument('a fencing token must be a positive integer', token);
  return { type: 'lock', key: guard[STORED_NAME] ?? scope.lockName(name), token };
}
