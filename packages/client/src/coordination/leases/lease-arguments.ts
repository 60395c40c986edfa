/** Validates the arguments of leases and locks. Stateless. */
import type { LeaseId } from '@kvorum/common';
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN, parseLeaseId } from '@kvorum/common';
import { badArgument, badRequest, checkInteger, checkSignal } from '../../calls/options/arguments.ts';

export function checkLeaseId(id: unknown): LeaseId {
  const lease = typeof id === 'string' ? parseLeaseId(id) : undefined;
  if (lease !== undefined) return lease;
  throw badArgument('a lease id is a string of 14 hexadecimal digits', id);
}

/** Returns the `ttlMs` of the options of a lease or lock. */
export function checkLeaseTtl(options: unknown, defaultMs?: number): number {
  checkSignal(options);
  const { ttl, ttlMs = defaultMs } = options as { readonly ttl?: unknown; readonly ttlMs?: unknown };
  if (ttl !== undefined) throw badRequest('the option ttl has no unit; use ttlMs, in milliseconds');
  return checkInteger('ttlMs', ttlMs, LEASE_TTL_MS_MIN, LEASE_TTL_MS_MAX);
}
