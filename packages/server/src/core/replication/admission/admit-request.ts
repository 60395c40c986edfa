/**
 * The order in which a request passes the stages between the router and a replica's step. Each stage may answer it or
 * hold it, and otherwise calls the next one. A stage that has held a request resumes it after itself. Stateless.
 */
import type { ExecuteRequest, GroupRequest, OperationType, Problem } from '@kvorum/common';
import { operationsIn } from '@kvorum/common';
import { refusal } from '../../messages/replies.ts';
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
  readonly cuts: { judge(request: ExecuteRequest, type?: OperationType): 'outdated' | Problem | undefined } | undefined;
  operations: number;
  enqueue(request: GroupRequest, waiter: Waiter): void;
}

/**
 * 1. A split refuses an early write, and lets an outdated one skip the stages, because it will not be executed. The
 *    coordinator then takes a transaction across groups, and a participant's inquiry about one.
 *
 * `type` is the command type that validation has read. The coordinator's own requests come without it, and so pass.
 */
export function admitRequest<Replica extends StagedReplica>(
  stages: NodeStages<Replica>,
  replica: Replica,
  request: GroupRequest,
  waiter: Waiter,
  type?: OperationType,
): void {
  if (request.type === 'execute') {
    const verdict = replica.cuts?.judge(request, type);
    if (verdict === 'outdated') return replica.enqueue(request, waiter);
    if (verdict !== undefined) return waiter.reply(refusal(verdict.code, verdict.message));
    const { transactions } = stages;
    if (type === 'distributed') return transactions.start(replica, request, waiter);
    if (type === 'part' || type === 'end-parts') return transactions.large.take(replica, request, waiter);
    if (type === 'resolve') return transactions.resolve(replica, request, waiter);
  }
  passGuards(stages, replica, request, waiter);
}

/** 2. The guards refuse or delay a write that would exceed the memory budget or a quota, or use the disk reserve. */
function passGuards<Replica extends StagedReplica>(
  { memoryGuard, diskGuard, quotaGuard }: NodeStages<Replica>,
  replica: Replica,
  request: GroupRequest,
  waiter: Waiter,
): void {
  const refused = memoryGuard?.refusalOf(replica, request);
  if (refused !== undefined) return waiter.reply(refused);
  const admitted = diskGuard.admit(replica, request, waiter);
  if (admitted === undefined) return;
  if (quotaGuard?.take(replica, request, admitted) === true) return;
  passReservations(replica, request, admitted);
}

/** 3. The reservations answer a `reserve` command, and hold a write of reserved keys. */
export function passReservations(replica: StagedReplica, request: GroupRequest, waiter: Waiter): void {
  replica.operations += operationsIn(request);
  if (request.type === 'execute' && replica.reservations?.take(request, waiter) === true) return;
  passIntentWaits(replica, request, waiter);
}

/** 4. The intent waits hold a prepare whose locks a waiting request wants. */
export function passIntentWaits(replica: StagedReplica, request: GroupRequest, waiter: Waiter): void {
  if (replica.intentWaits?.holdBack(request, waiter) === true) return;
  // Within its step, a log replica may still hold a write for the disk (cold-writes.ts).
  replica.enqueue(request, waiter);
}
