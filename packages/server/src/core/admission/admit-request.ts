/** The order in which a request passes the stages between the router and the log. Each stage may answer it or hold it. Stateless. */
import type { ExecuteRequest, GroupRequest, OperationType } from '@kvorum/common';
import type { GuardedReplica } from './guarded-replica.ts';
import type { Waiter } from '../waiter.ts';
import type { DiskGuard } from './disk-guard.ts';
import type { MemoryGuard } from './memory-guard.ts';

type Take<Replica> = (replica: Replica, request: ExecuteRequest, waiter: Waiter) => void;

export interface AdmissionStages<Replica> {
  readonly transactions: { start: Take<Replica>; resolve: Take<Replica>; large: { take: Take<Replica> } };
  readonly memoryGuard?: Pick<MemoryGuard, 'refusalOf'>;
  readonly diskGuard: Pick<DiskGuard, 'admit'>;
  readonly quotaGuard?: { submit(replica: Replica, request: GroupRequest, waiter: Waiter): void };
}

/**
 * Takes a request that the router has validated and found a local replica for. `type` is the command type that validation has read.
 * The coordinator's own requests come without it, and so skip stage 1.
 */
export function admitRequest<Replica extends GuardedReplica>(
  { transactions, memoryGuard, diskGuard, quotaGuard }: AdmissionStages<Replica>,
  replica: Replica,
  request: GroupRequest,
  waiter: Waiter,
  type?: OperationType,
): void {
  // 1. The coordinator takes a transaction across groups, and a participant's inquiry about one.
  if (request.type === 'execute') {
    if (type === 'distributed') return transactions.start(replica, request, waiter);
    if (type === 'part' || type === 'end-parts') return transactions.large.take(replica, request, waiter);
    if (type === 'resolve') return transactions.resolve(replica, request, waiter);
  }
  // 2. The guards refuse or delay a write that would exceed the memory budget, use the disk reserve, or exceed a quota.
  const refused = memoryGuard?.refusalOf(replica, request);
  if (refused !== undefined) return waiter.reply(refused);
  const admitted = diskGuard.admit(replica, request, waiter);
  if (admitted === undefined) return;
  // 3. `Reservations` answers a `reserve` command, and holds a write of reserved keys.
  // 4. `IntentWaits` holds a prepare whose locks a waiting request wants.
  // The replica's next step follows. In a log replica:
  // 5. `ColdWrites` holds a write until the records that it reads are in memory.
  // 6. `Proposals` adds it to the next entry, unless too much is undecided or unflushed.
  if (quotaGuard === undefined) replica.submit(request, admitted);
  else quotaGuard.submit(replica, request, admitted);
}
