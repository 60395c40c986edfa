/**
 * How an entry's `tombstoneBytesMax` bounds expiry and revocations. Nothing here is a setting, because replicas must
 * agree on it. The removal that crosses the limit is completed, so any limit above 0 makes progress.
 */
import type { ApplyContext } from './state-machine.ts';

/**
 * Tombstones of this size are negligible. A lease with more needs more than this left of the limit, because it ends as
 * a whole.
 */
export const FEW_TOMBSTONE_BYTES = 4096;
/** As in the count of unflushed bytes. */
const RECORD_OVERHEAD_BYTES = 128;

/** What the tombstone of one record counts against the limit. */
export function tombstoneBytes(nameBytes: number): number {
  return RECORD_OVERHEAD_BYTES + nameBytes;
}

/** Charges the tombstones of a lease's keys to the entry, or returns false if the lease must wait for a later one. */
export function chargeLease(context: ApplyContext, bytes: number, cause: 'expiry' | 'revocation'): boolean {
  const isFree = cause === 'expiry' ? bytes === 0 : bytes <= FEW_TOMBSTONE_BYTES;
  if (!isFree && context.tombstoneBytesLeft <= (bytes > FEW_TOMBSTONE_BYTES ? FEW_TOMBSTONE_BYTES : 0)) return false;
  context.tombstoneBytesLeft -= bytes;
  return true;
}
