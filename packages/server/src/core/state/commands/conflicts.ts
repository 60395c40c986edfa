/**
 * The locks that transactions and reads need, and the refusal of a command or read that meets an intent. Only `prepare`
 * keeps its locks. Stateless.
 *
 * A step on a leased key and a guard also lock the lease, shared. So whatever ends a lease needs only that one lock.
 */
import type { Command, GetBlock, Problem, Query, ReadReply } from '@kvorum/common';
import { bytesToMapKey, GetCursor } from '@kvorum/common';
import type { Steps } from '@kvorum/common/internal';
import { bucketPrefixOf } from '@kvorum/common/internal';
import { recordNamedBy } from '../indexes/index-records.ts';
import type { Work } from './transaction.ts';
import { failsChecks } from './transaction.ts';
import type { Tables } from '../tables.ts';
import type { Locks, NamedLocks } from '../intents/lock-set.ts';
import { keyLock, leaseLock, rangeLock } from '../intents/lock-set.ts';

/** A refusal after which the request may wait for `wanted`, which is never encoded. */
export interface Blocked extends Problem {
  readonly wanted: Locks;
}

const NONE: readonly never[] = [];

/** Ends an attempt of a transaction. Its coordinator tries again, so no client sees it. */
export const CONFLICT: Problem = { code: 'conflict', message: 'the transaction conflicts with another one' };

/** Returns undefined if no intent is in the command's way. */
export function conflictOfCommand(
  tables: Tables,
  command: Command,
  wanted: Locks | undefined,
): Blocked | Problem | undefined {
  const blocked = blockedBy(tables, wanted);
  // These hold locks in other groups, taken in no particular order, so waiting could deadlock.
  const mustNotWait = command.type === 'decide' || (command.type === 'prepare' && command.ageMs === undefined);
  return blocked !== undefined && mustNotWait ? CONFLICT : blocked;
}

/** Returns undefined if no intent can change the reply. */
export function conflictOfRead(tables: Tables, query: Query | GetBlock, reply: ReadReply): Blocked | undefined {
  return blockedBy(tables, locksOfRead(query, reply)) ?? blockedBy(tables, locksOfRecords(query, reply));
}

/**
 * The locks of a transaction's steps. If its checks fail, it locks only what the checks read, so the losers of a race
 * on one key do not wait for each other. Without `mayRead`, the checks count as passed.
 */
export function locksOfSteps({ keys, leases }: Tables, steps: Steps, entry?: Work, mayRead = true): NamedLocks {
  const shared: string[] = [];
  const exclusive: string[] = [];
  const lockLease = (lease: number | undefined): unknown => lease !== undefined && shared.push(leaseLock(lease));
  const lockKey = (key: Uint8Array, names: string[]): void => {
    names.push(keyLock(key));
    if (keys.leased.bytes > 0) lockLease(keys.leased.leaseOf(bytesToMapKey(key)));
  };
  for (const check of steps.checks) {
    if (check.type === 'lock') lockLease(leases.locks.claimOf(bytesToMapKey(check.key), check.token)?.lease);
    else lockKey(check.key, shared);
  }
  for (const operation of mayRead && failsChecks(keys, leases, steps, entry) ? NONE : steps.operations) {
    lockKey(operation.key, operation.type === 'get' ? shared : exclusive);
    if ('expiry' in operation && operation.expiry.type === 'lease') lockLease(operation.expiry.lease);
  }
  return { shared, exclusive };
}

function blockedBy({ intents, group }: Tables, wanted: Locks | undefined): Blocked | undefined {
  if (wanted === undefined || intents.blockerOf(wanted) === Infinity) return undefined;
  const message =
    `a transaction across partitions has locked this data in group ${group} and has not finished; ` +
    'retry later, and check with "kvorum client status" that every partition has a quorum';
  return { code: 'busy', message, wanted };
}

/** The locks of the records that an answer has read for its entries. */
function locksOfRecords(query: Query | GetBlock, reply: ReadReply): Locks | undefined {
  if (!('marker' in query) || query.detail === 'holders' || reply.type !== 'index-entries') return undefined;
  const prefix = bucketPrefixOf(query.marker) as Uint8Array;
  const records = reply.entries.flatMap(({ holder }) => recordNamedBy(prefix, holder) ?? []);
  return { shared: records.map(keyLock), exclusive: NONE };
}

function locksOfRead(query: Query | GetBlock, reply: ReadReply): Locks | undefined {
  switch (query.type) {
    case 'get':
    case 'ttl':
    case 'record':
    case 'index-entry':
      return { shared: [keyLock(query.key)], exclusive: NONE };
    case 'gets': {
      const shared: string[] = [];
      for (const get = new GetCursor(query); get.next();) shared.push(keyLock(get.decode().key));
      return { shared, exclusive: NONE };
    }
    case 'scan':
    case 'index-entries': {
      // Only the part of the range that the page covers.
      const { key: start, end, reverse } = query;
      const next = reply.type === 'page' || reply.type === 'index-entries' ? reply.next : undefined;
      return rangeLock(reverse ? { start: next ?? start, end } : { start, end: next ?? end }, false);
    }
    case 'history':
      // Later pages lie before the first, which has waited for the intents among them.
      return query.before === undefined ? rangeLock({ start: query.key, end: query.end }, false) : undefined;
    case 'lock-state':
    case 'lock-list':
    case 'removals':
    case 'usage':
    case 'quota-use':
    case 'index-marks':
    case 'index-list':
      return undefined;
  }
}
