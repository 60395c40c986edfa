/** How long an entry lives, so that it expires after its record. Stateless. */
import { KEY_TTL_MS_MAX } from '@kvorum/common';

/** Covers the time that one partition loses against another in an election, a move or its credit for downtime. */
const GRACE_MS = 60_000;
/** Covers such losses as they add up over a long TTL, and clocks that drift. */
const GRACE_SHARE = 0.1;

/** How long a stamp or a claim lives. It must outlast the time from a transaction's read to its commit. */
export const STAMP_TTL_MS = 10 * 60_000;

/** Undefined stands for no TTL. A leased record counts as one without. */
export function entryTtlMs(recordTtlMs: number | undefined): number | undefined {
  if (recordTtlMs === undefined) return undefined;
  const ttlMs = Math.ceil(recordTtlMs * (1 + GRACE_SHARE)) + GRACE_MS;
  return ttlMs > KEY_TTL_MS_MAX ? undefined : ttlMs;
}

/** Whether an entry with this much time left expires safely after its record, and does expire if the record does. */
export function suitsRecord(entryLeftMs: number | undefined, recordTtlMs: number | undefined): boolean {
  if (entryLeftMs === undefined) return entryTtlMs(recordTtlMs) === undefined;
  return recordTtlMs !== undefined && entryLeftMs >= recordTtlMs + GRACE_MS / 2;
}
