/**
 * The order in which a request passes the stages between the router and a replica's step. Each stage may answer it or
 * hold it. A stage that has held a request resumes it after itself. Stateless.
 */
import type { ExecuteRequest, GroupRequest, OperationType } from '@kvorum/common';
import { operationsIn } from '@kvorum/common';
import type { Waiter } from '../../messages/waiter.ts';
import type { DiskGuard } from './disk-guard.ts';
import type { GuardedReplica } from './guarded-replica.ts';
import type { IntentWaits } from './intent-waits.ts';
import type { MemoryGuard } from './memory-guard.ts';
import type { Reservations } from './reservations.ts';

type Take<Replica> = (replica: Replica, request: ExecuteRequest, waiter: Waiter) => void;

/** The stages that all replicas of a node have in common. */
interface NodeStages<Replica> {
  readonly transactions: { start: Take<Replica>; resolve: Take<Replica>; large: { take: Take<Replica> } };
  readonly memoryGuard?: Pick<MemoryGuard, 'refusalOf'>;
  readonly diskGuard: Pick<DiskGuard, 'admit'>;
  readonly quotaGuard?: { take(replica: Replica, request: GroupRequest, waiter: Waiter): boolean };
}

/** A replica with its own stages. */
interface StagedReplica extends GuardedReplica {
  readonly reservations: Reservations | undefined;
  readonly intentWaits: IntentWaits | undefined;
  operations: number;
  enqueue(request: GroupRequest, waiter: Waiter): void;
}

/**
 * Takes a validated request through the stages, beginning at `from`. `type` is the command type that validation has
 * read. The coordinator's own requests come without it, and so skip stage 1.
 */
export function admitRequest<Replica extends StagedReplica>(
  from: NodeStages<Replica> | 'reservations' | 'intent-waits',
  replica: Replica,
  request: GroupRequest,
  waiter: Waiter,
  type?: OperationType,
): void {
  let admitted: Waiter | undefined = waiter;
  if (typeof from === 'object') {
    const { transactions, memoryGuard, diskGuard, quotaGuard } = from;
    // 1. The coordinator takes a transaction across groups, and a participant's inquiry about one.
    if (request.type === 'execute') {
      if (type === 'distributed') return transactions.start(replica, request, waiter);
      if (type === 'part' || type === 'end-parts') return transactions.large.take(replica, request, waiter);
      if (type === 'resolve') return transactions.resolve(replica, request, waiter);
    }
    // 2. The guards refuse or delay a write that would exceed the memory budget, use the disk reserve, or exceed a
    //    quota.
    const refused = memoryGuard?.refusalOf(replica, request);
    if (refused !== undefined) return waiter.reply(refused);
    admitted = diskGuard.admit(replica, request, waiter);
    if (admitted === undefined || quotaGuard?.take(replica, request, admitted) === true) return;
  }
  if (typeof from === 'object' || from === 'reservations') {
    replica.operations += operationsIn(request);
    // 3. The reservations answer a `reserve` command, and hold a write of reserved keys.
    if (request.type === 'execute' && replica.reservations?.take(request, admitted) === true) return;
  }
  // 4. The intent waits hold a prepare whose locks a waiting request wants.
  if (replica.intentWaits?.holdBack(request, admitted) === true) return;
  // Within its step, a log replica may still hold a write for the disk (cold-writes.ts).
  replica.enqueue(request, admitted);
}
