/**
 * The TTLs of restored keys. A backup has the time that each key had left. A restore counts it from the key's write, or
 * on request from the start of the backup. Stateless.
 */
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN } from '@kvorum/common';
import { attachmentIdOf, linkOf } from '@kvorum/common/internal';
import type { BackupEntry } from './backup-file.ts';
import type { VerifiedBackup } from './open-backup.ts';
import { savedEntriesOf } from './open-backup.ts';

export interface RestoredTtls {
  /** How much of each saved TTL has passed by now. */
  elapsedMs(): number;
  /** Whether the entry is a page whose key had expired when the restore began. */
  isPageOfExpired(entry: BackupEntry): boolean;
}

export const TTLS_FROM_RESTORE: RestoredTtls = { elapsedMs: () => 0, isPageOfExpired: () => false };

/** The TTL for a key that is written now. */
export function ttlAfter(expiresInMs: number, elapsedMs: number): number {
  return Math.min(Math.max(expiresInMs - elapsedMs, KEY_TTL_MS_MIN), KEY_TTL_MS_MAX);
}

export function hasExpired({ expiresInMs }: BackupEntry, elapsedMs: number): boolean {
  return expiresInMs !== undefined && expiresInMs <= elapsedMs;
}

/** A clock that is behind the backup's lengthens no TTL. */
export function ageOf({ madeMs }: { readonly madeMs: number }, wallMs: number): number {
  return Math.max(0, Math.floor(wallMs - madeMs));
}

/** Reads a backup with large collections once more, because their pages have no TTL and may precede their link. */
export async function ttlsFromBackup(backup: VerifiedBackup, wallMs: () => number): Promise<RestoredTtls> {
  const atStartMs = ageOf(backup, wallMs());
  const expiredIds = new Set<string>();
  // A link may have been copied, so the pages stay if any link to them does.
  const liveIds = new Set<string>();
  for await (const entries of backup.hasTtls && backup.hasHiddenKeys ? savedEntriesOf(backup) : []) {
    for (const entry of entries) {
      const id = linkOf(entry.value);
      if (id !== undefined) (hasExpired(entry, atStartMs) ? expiredIds : liveIds).add(id);
    }
  }
  const isPageOfExpired = ({ key }: BackupEntry): boolean => {
    const id = attachmentIdOf(key);
    return id !== undefined && expiredIds.has(id) && !liveIds.has(id);
  };
  // A clock that steps back must not revive a key whose pages are left out.
  return { elapsedMs: () => Math.max(atStartMs, ageOf(backup, wallMs())), isPageOfExpired };
}
