/** Layer 3 of a member's parts: the router, the guards that admit a request, and the coordinator of transactions. */
import { IndexSweeper } from '../../../features/indexes/index-sweeper.ts';
import { FirstCounts } from '../../../features/quotas/first-counts.ts';
import { QuotaGuard } from '../../../features/quotas/quota-guard.ts';
import { UnlinkedNotes } from '../../../features/quotas/unlinked-notes.ts';
import { Coordinator } from '../../../features/transactions/coordinator.ts';
import { isLayoutChange } from '../../../layout/replicated-layout.ts';
import { Admission } from '../../../features/admission.ts';
import { DiskGuard } from '../../../features/disk-space/disk-guard.ts';
import { MemberBudgets } from '../../../features/memory/member-budgets.ts';
import { MemoryGuard } from '../../../features/memory/memory-guard.ts';
import { SharedTicks } from '../../../hosting/shared-ticks.ts';
import { PeerReadBudgets } from '../../../requests/peer-read-budgets.ts';
import type { RouterHost } from '../../../requests/router.ts';
import { Router } from '../../../requests/router.ts';
import { DelayNotice } from '../delay-notice.ts';
import type { SharedHost } from './shared-host.ts';
import type { ReplicationParts } from './wire-replication.ts';
import type { Wiring } from './wiring.ts';

/** The parts of layers 1 to 3. */
export type RequestParts = ReplicationParts & ReturnType<typeof wireRequests>;

export function wireRequests({ ports, options, loop, upcalls }: Wiring, shared: SharedHost, earlier: ReplicationParts) {
  const { heartbeats, liveness, flusher, disk, quietRounds } = earlier;
  const { incarnation, protocols, measures } = options;
  const { limits } = options.settings;
  const { replicas } = shared;

  const diskGuard = new DiskGuard({
    ...shared,
    space: ports.logStorage.space,
    stateStorage: ports.stateStorage,
    flusher,
    leadsReadOnly: (replica) => disk.leadsReadOnly(replica),
    missedForMs: (peer) => heartbeats.missedForMs(peer),
  });
  const budgets = new MemberBudgets({ ...shared, quietRounds }, ports.memory);
  const memoryGuard = new MemoryGuard({
    limits,
    budgets,
    memory: ports.memory,
    disk: ports.logStorage,
    replicas,
    flusher,
    loop,
    layout: () => shared.layout(),
  });

  const admit: RouterHost['admit'] = (replica, request, waiter, type) =>
    admission.admit(replica, request, waiter, type);
  const transactions = new Coordinator(
    {
      ...shared,
      admit,
      mayDelayFinish: (group) => {
        const replica = replicas.get(group);
        return (
          replica?.leadsIdly === true && !replica.hosts.some((host) => host !== options.self && loop.isAwaitedBy(host))
        );
      },
      partBytesMax: () => budgets.partBytesMax,
      announceLargeRequest: () => liveness.announceLargeRequest(),
    },
    measures.metrics,
  );

  const isAdmin = (author: string): boolean => options.access?.isAdmin?.(author) === true;
  const quotaHost = { ...shared, stateStorage: ports.stateStorage, flusher, isAdmin };
  const quotaGuard = new QuotaGuard(quotaHost);
  const firstCounts = new FirstCounts(quotaHost, quietRounds);
  const unlinkedNotes = new UnlinkedNotes(quotaHost, quotaGuard);
  const guards = { transactions, memory: memoryGuard, disk: diskGuard, quotas: quotaGuard };
  const admission = new Admission({ ...shared, logStorage: ports.logStorage }, guards);

  const indexSweeper = new IndexSweeper({ ...shared, stateStorage: ports.stateStorage });

  const readBudgets = new PeerReadBudgets(ports.transport, limits);
  const delayNotice = new DelayNotice(options.onDelayed);
  const router = new Router({
    ...shared,
    incarnation,
    protocols,
    replica: (group) => replicas.get(group),
    isLayoutChange: (request) => isLayoutChange(request, shared.layout().clusterId),
    mayUseTokenTable: (peer, request) => options.access?.mayUseTable(peer, request) === true,
    admit,
    readPin: upcalls.readPin,
    readBudgetOf: (peer) => readBudgets.of(peer),
    onForward: (reason, to) => {
      measures.forwards[reason].add(1);
      heartbeats.need(to);
    },
    onDelayed: () => delayNotice.onDelayedRequest(),
    onRedirect: (reason) => measures.redirects[reason].add(1),
  });

  return {
    diskGuard,
    budgets,
    memoryGuard,
    sharedTicks: new SharedTicks(shared),
    transactions,
    quotaGuard,
    firstCounts,
    unlinkedNotes,
    indexSweeper,
    readBudgets,
    delayNotice,
    router,
  };
}
