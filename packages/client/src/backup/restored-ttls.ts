/**
 * The TTLs of restored keys. A backup has the time that each key had left when the backup began. A restore counts that
 * time from the start of the backup, or on request from its own start.
 *
 * Invariant: all TTLs of a run count from one instant, so keys expire in their original order. An index entry thus
 * outlives its record, however long the restore takes.
 */
import type { Clock } from '@kvorum/common';
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN } from '@kvorum/common';
import type { BackupEntry } from './backup-file.ts';
import type { CollectionTtls } from '../attachments/collection-ttls.ts';

export interface RestoredTtls {
  /** How much of each saved TTL has passed by now. */
  elapsedMs(): number;
  /** Whether the entry is a page whose key had expired when the restore began. */
  isPageOfExpired(entry: BackupEntry): boolean;
}

export const UNCHANGED_TTLS: RestoredTtls = { elapsedMs: () => 0, isPageOfExpired: () => false };

/** The TTL for a key that is written now. */
export function ttlAfter(expiresInMs: number, elapsedMs: number): number {
  return Math.min(Math.max(expiresInMs - elapsedMs, KEY_TTL_MS_MIN), KEY_TTL_MS_MAX);
}

export function hasExpired(expiresInMs: number | undefined, elapsedMs: number): boolean {
  return expiresInMs !== undefined && expiresInMs <= elapsedMs;
}

/** A clock that is behind the backup's lengthens no TTL. */
export function ageOf({ madeMs }: { readonly madeMs: number }, wallMs: number): number {
  return Math.max(0, Math.floor(wallMs - madeMs));
}

export function ttlsFromBackup(
  backup: { readonly madeMs: number },
  collections: CollectionTtls,
  clock: Clock,
): RestoredTtls {
  const atStartMs = ageOf(backup, clock.wallMs());
  return {
    // A clock that steps back must not revive a key whose pages are left out.
    elapsedMs: () => Math.max(atStartMs, ageOf(backup, clock.wallMs())),
    isPageOfExpired: ({ key }) => hasExpired(collections.ofPage(key), atStartMs),
  };
}

export function ttlsFromNow(clock: Clock): RestoredTtls {
  const startMs = clock.monotonicMs();
  return { ...UNCHANGED_TTLS, elapsedMs: () => Math.floor(clock.monotonicMs() - startMs) };
}
