/**
 * Caches the keys of the scripts that have just committed, so that the next scripts of a job queue need not read them
 * again.
 *
 * State: the values and versions, each with the store of its caller. Invariants: a caller gets only its own values; a
 * resident value is a guess, which the commit or `Reader.settle` validates at the leader.
 */
import type { Committed } from '@kvorum/common';
import { LRUCache } from 'lru-cache';
import type { Change, Reads, Stored } from '../../data/draft-host.ts';
import { isPageOrMessage } from '../../data/names.ts';

export interface Resident {
  readonly owner: object;
  /** The key's value and version; undefined for an absent key. */
  readonly stored: Stored | undefined;
}

/** How long a value stays cached. An older one has probably changed, which would cost an attempt. */
const RESIDENT_MS = 1000;
const ENTRY_BYTES = 256;
/** The residents' share of `redisResultBytesMax`. */
const CACHE_SHARE = 1 / 16;

export class Residents {
  readonly #entries: LRUCache<string, Resident>;

  constructor(resultBytesMax: number) {
    this.#entries = new LRUCache({
      ttl: RESIDENT_MS,
      maxSize: Math.ceil(resultBytesMax * CACHE_SHARE),
      sizeCalculation: ({ stored }, key) => ENTRY_BYTES + key.length + (stored?.value.length ?? 0),
    });
  }

  get(owner: object, key: string): Resident | undefined {
    const resident = this.#entries.get(key);
    return resident?.owner === owner ? resident : undefined;
  }

  /** Stores the keys that a transaction has read or written, as its commit has left them. */
  keep(owner: object, reads: Reads, keys: readonly string[], changes: readonly Change[], { results }: Committed): void {
    const committed = new Map<string, Omit<Stored, 'expiresInMs'> | undefined>(
      keys.map((key) => [key, reads.get(key)]),
    );
    for (const [at, change] of changes.entries()) {
      const { key } = change;
      const result = results[at];
      if (isPageOrMessage(key) && !committed.has(key)) continue;
      if (change.type === 'put' && result?.type === 'written')
        committed.set(key, { value: change.value, version: result.version });
      else if (change.type === 'delete') committed.set(key, undefined);
      else committed.delete(key);
    }
    for (const [key, found] of committed)
      this.#entries.set(key, {
        owner,
        stored: found && { value: found.value, version: found.version, expiresInMs: 'unread' },
      });
  }

  drop(key: string): void {
    this.#entries.delete(key);
  }
}
