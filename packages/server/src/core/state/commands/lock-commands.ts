/** The command and the queries on locks, which locks.ts and lock-list.ts in @kvorum/common describe. Stateless. */
import type { GroupId, LockCommand, LockStateAnswer, LockStateQuery, Version } from '@kvorum/common';
import { bytesToMapKey, copyBytes, homeOfLease, mapKeyToBytes, PAGE_BYTES_MAX } from '@kvorum/common';
import type { ListedHolder, ListedLock, LockListAnswer, LockListQuery } from '@kvorum/common/internal';
import { listedLockBytes } from '@kvorum/common/internal';
import type { Overdue } from '../overdue.ts';
import type { ApplyContext, Execution, LogTime } from '../state-machine.ts';
import { failed } from '../state-machine.ts';
import { granted, STILL_ENDING } from './lease-commands.ts';
import type { Claim } from '../leases/lease-record.ts';
import type { LeaseTable } from '../leases/lease-table.ts';
import { stateIn } from '../leases/lock-table.ts';
import type { Footprint } from './footprints.ts';
import { expireClaims } from './footprints.ts';
import { defineHandlers } from './handlers.ts';

/** It is no result, so that an idempotency key stays free for the claim that follows. */
const FOREIGN_LEASE: Execution = {
  type: 'not-executed',
  code: 'lease-expired',
  message: 'a split has moved the lock, and the lease has no claim on it; claim the lock with a new lease',
};

const onLock: Footprint<LockCommand> = {
  expire: (tables, { key, lease }, context) => {
    expireClaims(tables, key, context);
    tables.leases.expireIfDue(lease, context);
  },
};

export const lockHandlers = defineHandlers({
  lock: { ...onLock, run: ({ leases, group }, command, ...rest) => claimLock(leases, command, group, ...rest) },
  'lock-state': ({ leases }, query, overdue) => lockState(leases, overdue, query),
  'lock-list': ({ leases }, query, overdue, now) => listLocks(leases, overdue, query, now),
});

/**
 * A command that is repeated with the same lease, for instance in a new session, finds its claim and keeps its place.
 * Only the lease's home creates a claim. Elsewhere it would belong to a part that the home may not list.
 */
function claimLock(
  leases: LeaseTable,
  command: LockCommand,
  group: GroupId,
  revision: Version,
  context: ApplyContext,
): Execution {
  const { key, ttlMs, permits, waits, label } = command;
  if (homeOfLease(command.lease) !== group && leases.get(command.lease)?.claim === undefined) return FOREIGN_LEASE;
  if (leases.hasRemnant(command.lease)) return STILL_ENDING;
  const name = bytesToMapKey(key);
  const queue = leases.locks.queueOf(name);
  if ((queue[0]?.permits ?? permits) !== permits) return failed('permits-mismatch');
  const lease = granted(leases, command, ttlMs, revision, context);
  if (typeof lease === 'string') return failed(lease);
  // A lease has one claim at most.
  if (lease.claim !== undefined && lease.claim.name !== name) return failed('limit-exceeded');
  if (lease.claim === undefined && !waits && queue.length >= permits) return { type: 'claim', token: 0, isHeld: false };

  const claim = lease.claim ?? {
    name,
    lease: lease.id,
    token: revision,
    permits,
    value: copyBytes(command.value),
    label,
  };
  leases.set({ ...lease, claim });
  const isHeld = leases.holds(key, claim.token);
  if (isHeld && lease.claim === undefined) leases.grantLock(claim, revision, context);
  return { type: 'claim', token: claim.token, isHeld };
}

function lockState(table: LeaseTable, overdue: Overdue | undefined, query: LockStateQuery): LockStateAnswer {
  const queue = liveQueue(table, overdue, bytesToMapKey(query.key));
  const permits = queue[0]?.permits ?? 0;
  const holders = queue.slice(0, permits).map(({ token, value }) => ({ token, value }));
  return {
    type: 'lock-state',
    permits,
    holders,
    waiting: queue.length - holders.length,
    claim: stateIn(queue, query.token),
  };
}

/** A page ends with the lock that takes it to `PAGE_BYTES_MAX`. */
function listLocks(
  table: LeaseTable,
  overdue: Overdue | undefined,
  { key, end, locksMax }: LockListQuery,
  { logMs }: LogTime,
): LockListAnswer {
  const holderOf = ({ token, lease, label = '', value }: Claim): ListedHolder => {
    const sinceMs = table.get(lease)?.heldSinceMs;
    const ageMs = sinceMs === undefined ? undefined : Math.max(0, Math.floor(logMs - sinceMs));
    return { token, lease, label, ageMs, value };
  };
  const endName = end && bytesToMapKey(end);
  const locks: ListedLock[] = [];
  let bytes = 0;
  for (const name of table.locks.namesFrom(bytesToMapKey(key))) {
    if (endName !== undefined && name >= endName) break;
    if (locks.length >= locksMax || bytes >= PAGE_BYTES_MAX)
      return { type: 'lock-list', locks, next: mapKeyToBytes(name) };
    const queue = liveQueue(table, overdue, name);
    if (queue.length === 0) continue;
    const { permits } = queue[0] as Claim;
    const holders = queue.slice(0, permits).map(holderOf);
    const lock = { name: mapKeyToBytes(name), permits, holders, waiting: queue.length - holders.length };
    locks.push(lock);
    bytes += listedLockBytes(lock);
  }
  return { type: 'lock-list', locks, next: undefined };
}

function liveQueue({ locks }: LeaseTable, overdue: Overdue | undefined, name: string): readonly Claim[] {
  const queue = locks.queueOf(name);
  return overdue === undefined ? queue : queue.filter(({ lease }) => !overdue.hasLease(lease));
}
