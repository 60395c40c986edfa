/**
 * The TTLs of restored keys. A backup has the time that each key had left when the backup began. A restore counts that
 * time from the start of the backup, or on request from its own start.
 *
 * Invariant: all TTLs of a run count from one instant, so keys expire in their original order. An index entry thus
 * outlives its record, however long the restore takes.
 */
import type { Clock } from '@kvorum/common';
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN } from '@kvorum/common';
import { attachmentIdOf, linkOf } from '@kvorum/common/internal';
import type { BackupEntry } from './backup-file.ts';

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

/** The TTLs of a backup's large collections. Their pages have no TTL, and may precede the link that has it. */
export class CollectionTtls {
  readonly #byId = new Map<string, number>();

  add(entries: readonly BackupEntry[]): void {
    for (const { value, expiresInMs = Infinity } of entries) {
      const id = linkOf(value);
      // A link may have been copied, so the pages stay if any link to them does.
      if (id !== undefined) this.#byId.set(id, Math.max(expiresInMs, this.#byId.get(id) ?? 0));
    }
  }

  /** The TTL of the collection whose page has this key; undefined for another key. */
  ofPage(key: Uint8Array): number | undefined {
    const id = attachmentIdOf(key);
    return id === undefined ? undefined : this.#byId.get(id);
  }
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
