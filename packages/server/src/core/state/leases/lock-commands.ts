/** The command and the query on locks, which locks.ts in @kvorum/common describes. Stateless. */
import type { CommandResult, LockCommand, LockStateAnswer, LockStateQuery, Version } from '@kvorum/common';
import { bytesToMapKey, copyBytes } from '@kvorum/common';
import type { ApplyContext } from '../state-machine.ts';
import { failed } from '../state-machine.ts';
import { granted } from './lease-commands.ts';
import type { Leases } from './leases.ts';

/** A command that is repeated with the same lease, for instance in a new session, finds its claim and keeps its place. */
export function claimLock(
  leases: Leases,
  command: LockCommand,
  revision: Version,
  context: ApplyContext,
): CommandResult {
  const { key, ttlMs, permits, waits } = command;
  const name = bytesToMapKey(key);
  const queue = leases.table.locks.queueOf(name);
  if ((queue[0]?.permits ?? permits) !== permits) return failed('permits-mismatch');
  const lease = granted(leases, command, ttlMs, revision, context);
  if (typeof lease === 'string') return failed(lease);
  // A lease has one claim at most.
  if (lease.claim !== undefined && lease.claim.name !== name) return failed('limit-exceeded');
  if (lease.claim === undefined && !waits && queue.length >= permits) return { type: 'claim', token: 0, isHeld: false };

  const claim = lease.claim ?? { name, token: revision, permits, value: copyBytes(command.value) };
  leases.table.set({ ...lease, claim });
  const isHeld = leases.holds(key, claim.token);
  if (isHeld && lease.claim === undefined) leases.reportGranted(claim, revision);
  return { type: 'claim', token: claim.token, isHeld };
}

export function lockState({ table: { locks } }: Leases, query: LockStateQuery): LockStateAnswer {
  const name = bytesToMapKey(query.key);
  const queue = locks.queueOf(name);
  const permits = queue[0]?.permits ?? 0;
  const holders = queue.slice(0, permits).map(({ token, value }) => ({ token, value }));
  return {
    type: 'lock-state',
    permits,
    holders,
    waiting: queue.length - holders.length,
    claim: locks.stateOf(name, query.token),
  };
}
