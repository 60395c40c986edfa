/**
 * The procedures that list locks and break them. Stateless.
 *
 * Invariant: a break names the lease of one claim, never the lock, so no retry of it can end a later claim.
 */
import type { KeyRange, LeaseId } from '@kvorum/common';
import { bytesToMapKey, KvorumError } from '@kvorum/common';
import type { ListedLock } from '@kvorum/common/internal';
import { revokeLease } from './lease-protocol.ts';
import type { Requests } from '../procedures/requests.ts';
import { underOneLayout } from '../procedures/under-one-layout.ts';
import { addressesOf, addressOfKey } from '../routing/addresses.ts';
import type { Steps } from '../steps/steps.ts';
import { perform, performAll } from '../steps/steps.ts';

export interface ListedLocks {
  readonly locks: readonly ListedLock[];
  /** If true, `locks` is not empty. */
  readonly hasMore: boolean;
}

/**
 * Merges one page of each group. The result ends where the first of those pages does, because later names may be
 * missing.
 */
export function* listLocks(requests: Requests, { start, end }: KeyRange, locksMax: number): Steps<ListedLocks> {
  const query = { type: 'lock-list', key: start, end, locksMax } as const;
  const pages = yield* underOneLayout(requests, (layout) =>
    performAll(addressesOf(layout).map((address) => requests.send(query, 'lock-list', address))),
  );
  const [bound] = pages.flatMap(({ next }) => (next === undefined ? [] : bytesToMapKey(next))).sort();
  const complete = pages
    .flatMap(({ locks }) => locks.map((lock) => ({ lock, name: bytesToMapKey(lock.name) })))
    .filter(({ name }) => bound === undefined || name < bound)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const locks = complete.slice(0, locksMax).map(({ lock }) => lock);
  return { locks, hasMore: bound !== undefined || locks.length < complete.length };
}

/** Returns undefined if the lock is free. */
export function* describeLock(requests: Requests, name: Uint8Array): Steps<ListedLock | undefined> {
  const query = { type: 'lock-list', key: name, end: Uint8Array.of(...name, 0), locksMax: 1 } as const;
  const { locks } = yield* underOneLayout(requests, (layout) =>
    perform(requests.send(query, 'lock-list', addressOfKey(layout, name))),
  );
  return locks[0];
}

/**
 * Ends a claim's lease as its owner, or else as an admin. Even for a claim of this client, that is a loss and not a
 * release. Returns whether the claim still existed.
 */
export function* breakClaim(requests: Requests, lease: LeaseId): Steps<boolean> {
  for (const type of ['lease-revoke', 'lease-break'] as const) {
    try {
      const { existed, hadSubleases } = yield* revokeLease(requests, lease, new Set(), type);
      // A claim that a split has moved remains if a revocation was interrupted after the home.
      return existed || hadSubleases;
    } catch (error) {
      if (!(error instanceof KvorumError && error.code === 'forbidden' && error.outcome === 'not-applied')) throw error;
    }
  }
  throw new KvorumError('forbidden', 'only the access token that acquired a lock, or an admin, may break it');
}
