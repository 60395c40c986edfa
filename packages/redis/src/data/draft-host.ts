/** What a draft gets from the transaction that runs it, and what it hands back. */
import type { Layout, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { ServerClock } from './server-clock.ts';

export interface Stored {
  readonly value: string;
  readonly version: Version;
  /** The remaining TTL; undefined if the key never expires. If it is `unread`, the key's `ttl` query has it. */
  readonly expiresInMs: number | undefined | 'unread';
  /** The deadline of the TTL as a Unix time, if it was read and the key stores it. */
  readonly unixMs?: number | undefined;
}

/**
 * Stands for a head that the caller may not read, because its owner is beyond the caller's prefixes. It names no owner,
 * and no commit checks it.
 */
export const FOREIGN_HEAD: Stored = { value: '', version: 0, expiresInMs: undefined };

/** The results of reads, by key or query. Undefined stands for an absent key. */
export type Reads = ReadonlyMap<string, Stored | undefined>;

/** A TTL to write, in milliseconds from now. `keep` also keeps a lease. */
export type Ttl = number | 'none' | 'keep';

/** A TTL whose Unix time is given, and so need not be exactly that far from now. */
export interface Deadline {
  readonly ttlMs: number;
  readonly unixMs: number;
}

interface Expiring {
  readonly key: string;
  readonly ttl: Ttl;
  /** The Unix time to store with a numeric TTL. */
  readonly unixMs?: number;
}

export type Change =
  | (Expiring & { readonly type: 'put'; readonly value: string })
  | (Expiring & { readonly type: 'expire' | 'touch' })
  | { readonly type: 'delete'; readonly key: string };

/** The part of the layout that passes to a thread. */
export interface LayoutSummary {
  readonly routing: Layout['routing'];
  readonly partitions: number;
  readonly hasQuotas?: boolean;
  /** The fewest replicas that have stored an acknowledged write, in any partition. */
  readonly quorum?: number;
}

/** The names under which an earlier attempt of the transaction has staged its chunks. */
export interface StagedNames {
  readonly nonce: string;
  /** The ids that no key links to yet, in the order of their writes. */
  readonly newIds: readonly string[];
}

export interface DraftHost {
  readonly reads: Reads;
  /** The wall-clock time for absolute deadlines, which is the same for all commands of a transaction. */
  readonly nowMs: number;
  readonly clock: ServerClock;
  readonly layout: LayoutSummary;
  readonly resultBytesMax: number;
  readonly keysMax: number;
  readonly staged?: StagedNames | undefined;
  /** Whether a quota has lately refused the caller, so that the draft finds out whether it may use the slack. */
  readonly isAtQuota?: boolean;
  /** The latest text of some pages, by key. */
  readonly pageCache: { get(key: string): string | undefined; set(key: string, text: string): unknown };
  /** Returns once `reads` has these keys and queries. Otherwise it throws, and the draft is of no further use. */
  fetch(needs: readonly string[]): void;
  /**
   * Called before a command handles so many elements, and writes about so many bytes of pages. Throws like `fetch` if
   * it needs a thread, more time, or a commit in parts.
   */
  expectWork?(elements: number, writtenBytes?: number): void;
  /** Counts the bytes that a batch with scripts handles on the event loop. Throws like `fetch` if it needs a thread. */
  readonly charge?: ((bytes: number) => void) | undefined;
}

export function checkKeyCount(count: number, keysMax: number): void {
  if (count > keysMax) {
    const message = `the request touches more than ${keysMax} keys, and wrote nothing; split it`;
    throw new KvorumError('too-large', message, { reason: 'request-size' });
  }
}
