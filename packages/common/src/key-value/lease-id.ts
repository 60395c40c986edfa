/**
 * Lease ids. The client draws an id at random, so it knows the id even if the reply to the grant is lost. An id is a
 * safe integer: 43 random bits that are not all zero, then 10 bits for the home group. Users see 14 hexadecimal digits.
 */
import type { Problem } from '../errors/problem.ts';
import type { GroupId } from '../ids.ts';
import type { Random } from '../ports.ts';
import { badRequest } from './definitions.ts';

/** @internal */
export type LeaseId = number;

const HOMES = 2 ** 10;
const DIGITS = 14;

/** @internal */
export function drawLeaseId(random: Random, home: GroupId): LeaseId {
  const bits = (random.nextUint32() >>> 21) * 2 ** 32 + random.nextUint32();
  return Math.max(1, bits) * HOMES + home - 1;
}

/**
 * The group that holds the lease's list of subleases. For an id that a user typed, the cluster may have no such group.
 *
 * @internal
 */
export function homeOfLease(lease: LeaseId): GroupId {
  return (lease % HOMES) + 1;
}

/** @internal */
export function formatLeaseId(lease: LeaseId): string {
  return lease.toString(16).padStart(DIGITS, '0');
}

/** Returns undefined unless the text is a lease id. @internal */
export function parseLeaseId(text: string): LeaseId | undefined {
  const lease = text.length === DIGITS && /^[0-9a-f]+$/i.test(text) ? Number.parseInt(text, 16) : 0;
  return isLeaseId(lease) ? lease : undefined;
}

export function leaseIdProblem(lease: LeaseId): Problem | undefined {
  return isLeaseId(lease) ? undefined : badRequest(`${lease} is not a lease id`);
}

function isLeaseId(lease: number): boolean {
  return Number.isSafeInteger(lease) && lease >= HOMES;
}
