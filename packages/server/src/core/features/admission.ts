/**
 * The stages that a write passes on its leader, in order. A write visits only the stages that it needs, and a read
 * passes none. Stateless.
 *
 * The node to which the client is connected has checked the connection's limits, the client's rights and the request's
 * validity. After the last stage, the write enters the replica's bounded queue (log-replica.ts).
 */
import type { ExecuteRequest, GroupRequest, OperationType } from '@kvorum/common';
import { refusalOf } from '../messages/replies.ts';
import type { NextStage, Waiter } from '../messages/waiter.ts';
import type { DiskGuard } from './disk-space/disk-guard.ts';
import type { MemoryGuard } from './memory/memory-guard.ts';
import type { GroupReplica } from '../replication/group-replica.ts';
import type { FeatureHost } from './feature-host.ts';
import type { QuotaGuard } from './quotas/quota-guard.ts';
import type { Coordinator } from './transactions/coordinator.ts';

interface Write {
  readonly replica: GroupReplica;
  readonly request: ExecuteRequest;
  readonly waiter: Waiter;
  /** The type of its only command, if validation has read that. The coordinator's own requests come without it. */
  readonly type: OperationType | undefined;
}

interface Stage {
  /** A cheap test, which may be true for a write that the stage lets pass. */
  isNeeded(write: Write): boolean;
  /** Answers the write, or hands it to `next`, at once or later. */
  take(write: Write, next: NextStage): void;
}

interface Guards {
  readonly transactions: Coordinator;
  readonly memory: MemoryGuard;
  readonly disk: DiskGuard;
  readonly quotas: QuotaGuard;
}

function stagesOf(host: FeatureHost, { transactions, memory, disk, quotas }: Guards): readonly Stage[] {
  return [
    // 1. A split refuses an early write. An outdated one skips the other stages, because it will not be executed.
    {
      isNeeded: ({ replica, request }) => replica.cuts.concerns(request),
      take: ({ replica, request, waiter, type }, next) => {
        const verdict = replica.cuts.judge(request, type);
        if (verdict === undefined) next(request, waiter);
        else if (verdict === 'outdated') replica.submit(request, waiter);
        else waiter.reply(refusalOf(verdict));
      },
    },
    // 2. The coordinator takes a transaction across groups, and a participant's inquiry about one.
    {
      isNeeded: ({ type }) => type === 'distributed' || type === 'part' || type === 'end-parts' || type === 'resolve',
      take: ({ replica, request, waiter, type }) => {
        if (type === 'distributed') transactions.start(replica, request, waiter);
        else if (type === 'resolve') transactions.resolve(replica, request, waiter);
        else transactions.large.take(replica, request, waiter);
      },
    },
    // 3. The memory guard refuses a write that would exceed the memory budget.
    {
      isNeeded: () => true,
      take: ({ replica, request, waiter }, next) => {
        const refused = memory.refusalOf(replica, request);
        if (refused === undefined) next(request, waiter);
        else waiter.reply(refused);
      },
    },
    // 4. The disk guard refuses a write that would use the disk reserve.
    {
      isNeeded: () => disk.isSpaceScarce || host.logStorage.space?.isLow === true,
      take: ({ replica, request, waiter }, next) => disk.take(replica, request, waiter, next),
    },
    // 5. The quota guard refuses a write that would exceed a quota, and delays it while that is uncertain.
    {
      isNeeded: () => host.layout().quotas !== undefined,
      take: ({ replica, request, waiter }, next) => quotas.take(replica, request, waiter, next),
    },
    // 6. The reservations answer a `reserve` command, and delay a write of reserved keys.
    {
      isNeeded: ({ replica, request }) => request.reservation !== undefined || replica.reservations?.isActive === true,
      take: ({ replica, request, waiter }, next) => {
        if (replica.reservations?.take(request, waiter, next) !== true) next(request, waiter);
      },
    },
    // 7. The intent waits delay a prepare whose locks a waiting request wants.
    {
      isNeeded: ({ replica }) => replica.intentWaits?.isActive === true,
      take: ({ replica, request, waiter }, next) => {
        if (replica.intentWaits?.delay(request, waiter) !== true) next(request, waiter);
      },
    },
  ];
}

export class Admission {
  readonly #guards: Guards;
  readonly #stages: readonly Stage[];

  constructor(host: FeatureHost, guards: Guards) {
    this.#guards = guards;
    this.#stages = stagesOf(host, guards);
  }

  /** Takes a request for a replica that leads. */
  admit(replica: GroupReplica, request: GroupRequest, waiter: Waiter, type?: OperationType): void {
    const { transactions, disk, quotas } = this.#guards;
    if (transactions.finisher.isDelaying) transactions.finisher.sendDelayed();
    if (request.type === 'execute') return this.#pass({ replica, request, waiter, type }, 0);
    if (request.type === 'read' && request.query.type === 'quota-use') return quotas.read(replica, request, waiter);
    const refused = request.type === 'open-session' ? disk.refusalIfReadOnly(replica) : undefined;
    if (refused === undefined) replica.submit(request, waiter);
    else waiter.reply(refused);
  }

  /** Hands the write to the first stage from `start` on that it needs, or else to its replica. */
  #pass(write: Write, start: number): void {
    const { replica, type } = write;
    for (let at = start; at < this.#stages.length; at += 1) {
      const stage = this.#stages[at] as Stage;
      if (stage.isNeeded(write))
        return stage.take(write, (request, waiter) => this.#pass({ replica, request, waiter, type }, at + 1));
    }
    replica.submit(write.request, write.waiter);
  }
}
