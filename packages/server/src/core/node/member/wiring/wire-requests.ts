/** Layer 3 of a member's components: its features, and the router in front of them. */
import { Features } from '../../../features/features.ts';
import { isLayoutChange } from '../../../layout/replicated-layout.ts';
import { PeerReadBudgets } from '../../../requests/peer-read-budgets.ts';
import { Router } from '../../../requests/router.ts';
import { DelayNotice } from '../delay-notice.ts';
import type { SharedHost } from './shared-host.ts';
import type { ReplicationComponents } from './wire-replication.ts';
import type { Wiring } from './wiring.ts';

export function wireRequests({ ports, options }: Wiring, shared: SharedHost, earlier: ReplicationComponents) {
  const { set, heartbeats, liveness, complaints, sender, receiver, disk } = earlier;
  const { self, replicas, settings } = shared;
  const { measures } = options;

  const features: Features = new Features({
    ...shared,
    ...earlier,
    metrics: measures.metrics,
    logger: ports.logger,
    logStorage: ports.logStorage,
    stateStorage: ports.stateStorage,
    memory: ports.memory,
    nodeRecords: ports.nodeRecords,
    purgedFiles: ports.purgedFiles,
    applyListeners: new Set(),
    isAdmin: (author) => options.access?.isAdmin?.(author) === true,
    leftovers: () => set.leftovers,
    isFetching: () => receiver.hasUnfinished,
    transferNames: () => sender.names,
    leadsReadOnly: (replica) => disk.leadsReadOnly(replica),
    trailsLeader: (group) =>
      shared.trailsLeader(group) || (complaints.isShunned && replicas.get(group)?.leader !== self),
    announceLargeRequest: () => liveness.announceLargeRequest(),
    readOwnReplica: (request, waiter) => router.readOwnReplica(request, waiter),
    forwardTo: (node, request, waiter) => router.forwardTo(node, request, waiter),
  });

  const readBudgets = new PeerReadBudgets(ports.transport, settings.limits, shared.turnListeners);
  const delayNotice = new DelayNotice(options.onDelayed);
  const router = new Router({
    ...shared,
    replica: replicas.get.bind(replicas),
    admit: features.admission.admit.bind(features.admission),
    isLayoutChange: (request) => isLayoutChange(request, shared.layout().clusterId),
    mayUseTokenTable: (peer, request) => options.access?.mayUseTable(peer, request) === true,
    readPin: (from, request, waiter) => features.snapshots.pins.read(from, request, waiter),
    readBudgetOf: (peer) => readBudgets.of(peer),
    onForward: (reason, to) => {
      measures.forwards[reason].add(1);
      heartbeats.need(to);
    },
    onDelayed: () => delayNotice.onDelayedRequest(),
    onRedirect: (reason) => measures.redirects[reason].add(1),
  });
  return { features, delayNotice, router };
}
