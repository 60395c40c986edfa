/** When an imported key expires: at the deadline of its record, or else one TTL after it is written. Stateless. */
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN } from '@kvorum/common';
import type { Entry } from './entry.ts';

type Expiry = Pick<Entry, 'ttlMs' | 'expiresAtMs'>;

export function hasTtl({ ttlMs, expiresAtMs }: Expiry): boolean {
  return (ttlMs ?? expiresAtMs) !== undefined;
}

export function hasExpired({ expiresAtMs = Infinity }: Expiry): boolean {
  return expiresAtMs <= Date.now();
}

/** The TTL for a write that is sent now. */
export function ttlNow({ ttlMs, expiresAtMs }: Expiry): number | undefined {
  return expiresAtMs === undefined ? ttlMs : withinTtlLimits(expiresAtMs - Date.now());
}

/** Drops the deadline of an entry that has a TTL to restart. */
export function withRestartedTtl(entry: Entry): Entry {
  return entry.ttlMs === undefined ? entry : { ...entry, expiresAtMs: undefined };
}

export function withinTtlLimits(ttlMs: number): number {
  return Math.min(Math.max(ttlMs, KEY_TTL_MS_MIN), KEY_TTL_MS_MAX);
}
