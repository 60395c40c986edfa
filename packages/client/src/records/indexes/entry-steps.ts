/** Builds the operations that write entries, and that tell the servers which entries a record has. Stateless. */
import type { Expiry, TransactionOperation } from '@kvorum/common';
import { encodeUtf8, NO_EXPIRY } from '@kvorum/common';
import type { Coverage } from '@kvorum/common/internal';
import { isIndexKey } from '@kvorum/common/internal';
import { keyBytes } from '../../calls/options/arguments.ts';
import { entryTtlMs, STAMP_TTL_MS } from './entry-lifetime.ts';
import type { StoredIndex } from './stored-index.ts';

/** Whether a write of this record can cover its indexes. Servers take no key of a nested index for a record. */
export function canCover(key: string): boolean {
  return !isIndexKey(key);
}

export function coverageOf({ marker }: StoredIndex, entryKeys: readonly string[]): Coverage {
  return { marker: keyBytes(marker), entries: entryKeys.map((entryKey) => keyBytes(entryKey)) };
}

export function entryPut(entry: Uint8Array, holder: string, expiry: Expiry, isCovered: boolean): TransactionOperation {
  return { type: 'put', key: entry, value: encodeUtf8(holder), expiry, covered: isCovered || undefined };
}

/** The keys that a unique entry has in the copies of other functions. */
export function claimKeysOf({ marker, placement }: StoredIndex, entryKey: string): string[] {
  return placement.otherMarkers.map((other) => other + entryKey.slice(marker.length));
}

/** Writes an absent entry in the copy of another function, so that a concurrent write of that value conflicts. */
export function claimPut(claimKey: string, holder: string): TransactionOperation {
  return entryPut(keyBytes(claimKey), holder, { type: 'ttl', ttlMs: STAMP_TTL_MS }, false);
}

export function entryDelete(entry: Uint8Array, isCovered: boolean): TransactionOperation {
  return { type: 'delete', key: entry, covered: isCovered || undefined };
}

/** The expiry of the entries of a record that has this TTL, if any. */
export function entryExpiry(recordTtlMs: number | undefined): Expiry {
  const ttlMs = entryTtlMs(recordTtlMs);
  return ttlMs === undefined ? NO_EXPIRY : { type: 'ttl', ttlMs };
}

export function ttlMsOf(expiry: Expiry): number | undefined {
  return 'ttlMs' in expiry ? expiry.ttlMs : undefined;
}
