/** The time that a key has left, by its own TTL or by its lease. Stateless. */
import type { KeyLifetime } from '@kvorum/common';
import type { KeyRecord } from '../key-value/key-record.ts';
import type { LogTime } from '../state-machine.ts';
import type { Tables } from '../tables.ts';

export function lifetimeOf(
  leases: Tables['leases'],
  found: KeyRecord | undefined,
  { logMs, leaseMs }: LogTime,
): KeyLifetime | undefined {
  if (found === undefined) return undefined;
  const { version, deadlineMs, lease } = found;
  const sublease = lease === undefined ? undefined : leases.get(lease);
  const leftMs = deadlineMs === undefined ? sublease && sublease.deadlineMs - leaseMs : deadlineMs - logMs;
  return { version, expiresInMs: leftMs && Math.max(0, leftMs), lease };
}
