/**
 * Creates the parts that a member's replicas share, layer by layer. A part reaches one of a later layer through
 * `MemberHost.parts`.
 */
import type { GroupId, GroupLayout, GroupRequest, Layout, NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { supports } from '@kvorum/common/internal';
import { admitRequest } from '../../replication/admission/admit-request.ts';
import type { HostOptions, HostPorts } from './host-options.ts';
import { isLayoutChange } from '../../layout/replicated-layout.ts';
import { ApplyHold } from '../../cluster/membership/apply-hold.ts';
import { LayoutManager } from '../../cluster/membership/layout-manager.ts';
import { LeaderBalancer } from '../../cluster/membership/leader-balancer.ts';
import { LearnerGroups } from '../../cluster/membership/learner-groups.ts';
import { RebuildGuard } from '../../cluster/membership/rebuild-guard.ts';
import type { NodeLoop } from './node-loop.ts';
import { PeerDispatcher } from './peer-dispatch.ts';
import type { PeerMessage } from '../../messages/peer-protocol.ts';
import { ClockWatch } from '../../cluster/peers/clock-watch.ts';
import { Complaints } from '../../cluster/peers/complaints.ts';
import { DiskSpeed } from '../../cluster/peers/disk-speed.ts';
import { Heartbeats } from '../../cluster/peers/heartbeats.ts';
import type { HeartbeatReplies } from '../../cluster/peers/liveness.ts';
import { ReadStalls } from '../../cluster/peers/read-stalls.ts';
import { SyncWaves } from '../../replication/sync-waves.ts';
import { PeerLiveness } from '../../cluster/peers/liveness.ts';
import { FirstCounts } from '../../features/quotas/first-counts.ts';
import { QuotaGuard } from '../../features/quotas/quota-guard.ts';
import { UnlinkedNotes } from '../../features/quotas/unlinked-notes.ts';
import { Eraser } from '../../replication/flush/eraser.ts';
import type { FlusherHost } from '../../replication/flush/flusher.ts';
import { Flusher } from '../../replication/flush/flusher.ts';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import { ReadScheduler } from '../../replication/reads/read-scheduler.ts';
import { ReplicaSet } from '../../replication/replica-set.ts';
import { SnapshotReceiver } from '../../replication/transfer/snapshot-receiver.ts';
import { SnapshotSender } from '../../replication/transfer/snapshot-sender.ts';
import { WorkBudget } from '../../replication/work-budget.ts';
import { DiskGuard } from '../../replication/admission/disk-guard.ts';
import { Exports } from '../../requests/exports.ts';
import { MemberBudgets } from '../../replication/admission/member-budgets.ts';
import { MemoryGuard } from '../../replication/admission/memory-guard.ts';
import { PeerReadBudgets } from '../../requests/peer-read-budgets.ts';
import type { RouterHost } from '../../requests/router.ts';
import { Router } from '../../requests/router.ts';
import { ClusterSnapshots } from '../../features/snapshots/cluster-snapshots.ts';
import type { SnapshotHost } from '../../features/snapshots/snapshot-host.ts';
import { expired } from '../../features/snapshots/snapshot-host.ts';
import { Coordinator } from '../../features/transactions/coordinator.ts';
import { WatchHub } from '../../features/watch/watch-hub.ts';

/** Each incarnation numbers its snapshot transfers and its disk shortages within its own range of this size. */
const TRANSFERS_PER_INCARNATION = 2 ** 20;
/**
 * The size of the range in which each incarnation numbers its barriers, pins and cluster snapshots, and its sync waves.
 */
const IDS_PER_INCARNATION = 2 ** 28;

interface MembershipParts {
  readonly set: ReplicaSet;
  readonly learning: LearnerGroups;
  readonly clocks: ClockWatch;
  readonly heartbeats: Heartbeats;
  readonly liveness: PeerLiveness;
  readonly complaints: Complaints;
  readonly diskSpeed: DiskSpeed;
  readonly balancer: LeaderBalancer;
  readonly layouts: LayoutManager;
}

interface ReplicationParts {
  readonly sender: SnapshotSender;
  readonly receiver: SnapshotReceiver;
  readonly flusher: Flusher;
  readonly workBudget: WorkBudget;
  readonly readScheduler: ReadScheduler;
  readonly rebuildGuard: RebuildGuard;
  readonly applyHold: ApplyHold;
  readonly eraser: Eraser;
}

interface RequestParts {
  readonly diskGuard: DiskGuard;
  readonly budgets: MemberBudgets;
  readonly memoryGuard: MemoryGuard;
  readonly quotaGuard: QuotaGuard;
  readonly firstCounts: FirstCounts;
  readonly unlinkedNotes: UnlinkedNotes;
  readonly waves: SyncWaves;
  readonly transactions: Coordinator;
  readonly readBudgets: PeerReadBudgets;
  readonly router: Router;
}

interface StreamParts {
  readonly exports: Exports;
  readonly snapshots: ClusterSnapshots;
  readonly watches: WatchHub;
}

export interface MemberParts extends MembershipParts, ReplicationParts, RequestParts, StreamParts {
  readonly dispatcher: PeerDispatcher;
}

/** What the parts need from the member that owns them. */
export interface MemberHost {
  readonly ports: HostPorts;
  readonly options: HostOptions;
  readonly loop: NodeLoop;
  /** Returns all parts, once `wireParts` has returned. */
  readonly parts: () => MemberParts;
  readonly createReplica: (group: GroupLayout) => GroupReplica;
  readonly onClosed: (group: GroupId) => void;
  readonly onHeartbeatRound: (replies: HeartbeatReplies) => void;
  readonly connect: (layout: Layout) => void;
  readonly onLayoutAdopted: (layout: Layout, former: Layout) => void;
  /** Called when a request has waited for a slow link. */
  readonly onDelayed: () => void;
  readonly shouldHandOver: () => boolean;
  readonly leadsReadOnly: (replica: Pick<GroupReplica, 'hosts' | 'leader'>) => boolean;
}

export function wireParts(host: MemberHost): MemberParts {
  const membership = wireMembership(host);
  const shared = sharedOf(host, membership);
  const replication = wireReplication(host, shared, membership);
  const requests = wireRequests(host, shared, { ...membership, ...replication });
  const parts = { ...membership, ...replication, ...requests };
  const streams = wireStreams(host, shared, parts);
  const dispatcher = new PeerDispatcher(host.ports, host.options, { ...shared, ...parts, ...streams });
  return { ...parts, ...streams, dispatcher };
}

function wireMembership(host: MemberHost): MembershipParts {
  const { ports, options, loop, parts } = host;
  const { clock, logger } = ports;
  const { self, instance, measures } = options;
  const { timings } = options.settings;
  const whenCommitted = (done: () => void): void => loop.whenCommitted(done);
  const setHost = { self, instance, create: host.createReplica, onClosed: host.onClosed, whenCommitted };
  const set = new ReplicaSet(ports, setHost, options.layout);
  const { replicas } = set;
  const send = (to: NodeId, message: PeerMessage): void => loop.send(to, message);
  const layout = (): Layout => layouts.current;
  const learning = new LearnerGroups(options.learning, {
    self,
    layout,
    submit: (request, reply) => parts().router.submitInternal(request, { reply }),
    onUnhosted: options.onLearnt,
  });
  const clocks = new ClockWatch(clock, logger, { send, layout });
  const heartbeatHost = {
    send,
    onHeartbeatRound: host.onHeartbeatRound,
    onRoundTrip: (ms: number, peer: NodeId) => {
      measures.heartbeatRoundTrip.observe(ms / 1000);
      parts().waves.onRoundTrip(peer, ms);
    },
    onSuspected: () => measures.suspicions.add(1),
  };
  const heartbeats = new Heartbeats(clock, logger, [], heartbeatHost, timings);
  const groupPeers = (): readonly NodeId[] => liveness.groupPeers;
  const readStalls = new ReadStalls(ports.stateStorage);
  const diskSpeed = new DiskSpeed(clock, logger, { heartbeats, loop, readStalls, groupPeers, layout, send });
  loop.onSynced = (ms, rounds) => diskSpeed.onSynced(ms, rounds);
  const isDiskSlow = (): boolean => diskSpeed.isSlow;
  const liveness = new PeerLiveness(options, { heartbeats, replicas, layout, send, isDiskSlow });
  const complaints = new Complaints(clock, { heartbeats, groupPeers: () => liveness.groupPeers, layout, send });
  const balancer = new LeaderBalancer(clock, timings, {
    self,
    replicas,
    liveness,
    healthOf: (peer) => heartbeats.healthOf(peer),
    shouldHandOver: (replica) => host.shouldHandOver() || isDiskSlow() || parts().diskGuard.shouldHandOver(replica),
  });
  const layouts: LayoutManager = new LayoutManager(ports, options, {
    replicas,
    heartbeats,
    isUpToDate: (node) => (node === self ? learning.isEmpty : liveness.isAvailable(node)),
    submit: (request) => parts().router.submitInternal(request, { reply: () => undefined }),
    connect: host.connect,
    onAdopted: host.onLayoutAdopted,
  });
  return { set, learning, clocks, heartbeats, liveness, diskSpeed, complaints, balancer, layouts };
}

/** The callbacks and values that most parts need in their host interface. */
function sharedOf({ ports, options, loop, parts }: MemberHost, membership: MembershipParts) {
  const { set, layouts, heartbeats, liveness, diskSpeed } = membership;
  const { replicas } = set;
  const servesWell = (node: NodeId): boolean => {
    const { isAlive, mustStepDown } = liveness.verdictOf(node, ports.clock.monotonicMs());
    return isAlive && !mustStepDown;
  };
  const trailsLeader = (group: GroupId): boolean => {
    if (!diskSpeed.isSlow && ports.scrub?.isDamaged !== true) return false;
    const leader = replicas.get(group)?.leader ?? 0;
    return leader !== 0 && leader !== options.self && servesWell(leader);
  };
  return {
    self: options.self,
    clock: ports.clock,
    settings: options.settings,
    replicas,
    layout: (): Layout => layouts.current,
    applied: (group: GroupId) => replicas.get(group)?.applied,
    logState: (group: GroupId) => replicas.get(group)?.logState,
    send: (to: NodeId, message: PeerMessage): void => loop.send(to, message),
    sendToLeader: (request: GroupRequest, waiter: Waiter): void => parts().router.submitInternal(request, waiter),
    incarnationOf: (node: NodeId) => heartbeats.incarnationOf(node),
    isAlive: (node: NodeId) => !heartbeats.suspects.has(node),
    servesWell,
    trailsLeader,
    isAvailable: (node: NodeId) => liveness.isAvailable(node),
    isDelayed: (node: NodeId) => heartbeats.healthOf(node).backlog.isDelayed,
    isDiskFull: () => ports.logStorage.isFull,
  };
}

type Shared = ReturnType<typeof sharedOf>;

function wireReplication(
  { ports, options, loop, parts }: MemberHost,
  shared: Shared,
  { learning, set }: MembershipParts,
): ReplicationParts {
  const { self, clock, settings, replicas, layout } = shared;
  const { metrics, checkpointDuration } = options.measures;
  const transferHost = {
    ...shared,
    scrub: ports.scrub,
    othersOf: (group: GroupId) => replicas.get(group)?.hosts.filter((node) => node !== self) ?? [],
    canSizeParts: () => supports(layout(), 'sizedParts'),
    onInstalled: (group: GroupId) => replicas.get(group)?.input({ type: 'snapshot-installed' }),
  };
  const firstTransfer = options.incarnation * TRANSFERS_PER_INCARNATION;
  const sender = new SnapshotSender(ports.stateStorage, transferHost, settings, metrics);
  const receiver = new SnapshotReceiver(ports, transferHost, firstTransfer, settings, metrics);
  const flusherHost: FlusherHost = {
    self,
    replicas,
    retainFrom: (group) => sender.retainFrom(group),
    onWritten: (mutation) => {
      if (supports(layout(), 'transfersFollowFlushes')) sender.onFlushed(mutation);
    },
  };
  const flusher = new Flusher(clock, ports.stateStorage, flusherHost, settings, checkpointDuration);
  const workBudget = new WorkBudget(clock, settings.limits, (group) => loop.wake(group));
  const readScheduler = new ReadScheduler(clock, ports.stateStorage, settings, () => layout().groups.length);
  const rebuildHost = {
    ...shared,
    flusher,
    protocols: options.protocols,
    isLearner: () => !learning.isEmpty,
    rebuild: () => options.onRebuild?.(),
  };
  const rebuildGuard = new RebuildGuard(ports, rebuildHost, firstTransfer);
  const applyHold = new ApplyHold(ports, {
    ...shared,
    hasObstacle: () => rebuildGuard.obstacle !== undefined,
    wake: (group) => loop.wake(group),
  });
  const eraser = new Eraser(ports, {
    ...shared,
    flusher,
    leftovers: () => set.leftovers,
    isFetching: () => receiver.isFetching,
    whenCommitted: (done) => loop.whenCommitted(done),
    readers: () => [
      ...parts().snapshots.pins.names,
      ...parts().exports.names,
      ...parts().firstCounts.names,
      ...sender.names,
    ],
  });
  return { sender, receiver, flusher, workBudget, readScheduler, rebuildGuard, applyHold, eraser };
}

function wireRequests(
  host: MemberHost,
  shared: Shared,
  { heartbeats, flusher }: MembershipParts & ReplicationParts,
): RequestParts {
  const { ports, options, parts } = host;
  const { incarnation, protocols, measures } = options;
  const diskGuard = new DiskGuard({
    ...shared,
    space: ports.logStorage.space,
    stateStorage: ports.stateStorage,
    flusher,
    leadsReadOnly: host.leadsReadOnly,
    missedForMs: (peer) => heartbeats.missedForMs(peer),
  });
  const { limits } = options.settings;
  const budgets = new MemberBudgets(shared, ports.memory);
  const memoryGuard = new MemoryGuard({
    limits,
    budgets,
    memory: ports.memory,
    disk: ports.logStorage,
    replicas: shared.replicas,
    flusher,
    loop: host.loop,
  });
  const admit: RouterHost['admit'] = (replica, request, waiter, type) =>
    admitRequest(stages, replica, request, waiter, type);
  const waves = new SyncWaves({ ...shared, loop: host.loop }, incarnation * IDS_PER_INCARNATION);
  const transactions = new Coordinator(
    {
      ...shared,
      admit,
      shareSync: (groups) => waves.start(groups),
      postponeSync: (home) => waves.giveNotice(home),
      partBytesMax: () => budgets.partBytesMax,
    },
    measures.metrics,
  );
  const isAdmin = (author: string): boolean => options.access?.isAdmin?.(author) === true;
  const quotaHost = { ...shared, stateStorage: ports.stateStorage, flusher, isAdmin };
  const [quotaGuard, firstCounts] = [new QuotaGuard(quotaHost), new FirstCounts(quotaHost)];
  const unlinkedNotes = new UnlinkedNotes(quotaHost, quotaGuard);
  const stages = { transactions, memoryGuard, diskGuard, quotaGuard };
  const readBudgets = new PeerReadBudgets(ports.transport, limits);
  const router = new Router({
    ...shared,
    incarnation,
    protocols,
    replica: (group) => shared.replicas.get(group),
    isLayoutChange: (request) => isLayoutChange(request, shared.layout().clusterId),
    mayUseTokenTable: (peer, request) => options.access?.mayUseTable(peer, request) === true,
    admit,
    readPin: (from, request, waiter) => parts().snapshots.pins.read(from, request, waiter),
    readBudgetOf: (peer) => readBudgets.of(peer),
    onForward: (reason, to) => {
      measures.forwards[reason].add(1);
      heartbeats.need(to);
    },
    onDelayed: host.onDelayed,
    onRedirect: (reason) => measures.redirects[reason].add(1),
  });
  return {
    diskGuard,
    budgets,
    memoryGuard,
    quotaGuard,
    firstCounts,
    unlinkedNotes,
    waves,
    transactions,
    readBudgets,
    router,
  };
}

function wireStreams(
  { ports: { stateStorage }, options, loop }: MemberHost,
  shared: Shared,
  { heartbeats, complaints, flusher, readScheduler, router }: MembershipParts & ReplicationParts & RequestParts,
): StreamParts {
  const { self, clock, settings } = shared;
  const { metrics } = options.measures;
  const exportHost = {
    ...shared,
    readScheduler,
    read: (request: GroupRequest, waiter: Waiter) => router.submit(request, false, waiter),
    flush: (done: () => void) => flusher.flushAll(done),
  };
  const exports = new Exports(stateStorage, clock, exportHost, settings);
  let lastSnapshotId = options.incarnation * IDS_PER_INCARNATION;
  const snapshotHost: SnapshotHost = {
    ...shared,
    readScheduler,
    roundTripMs: () => heartbeats.roundTripMs,
    reaches: (node) => {
      if (node === self) return true;
      heartbeats.need(node);
      return shared.isAlive(node);
    },
    hasStopped: (node) => heartbeats.hasEnded(node),
    nextId: () => (lastSnapshotId += 1),
    hasRestarted: (node, id) => id < heartbeats.incarnationOf(node) * IDS_PER_INCARNATION,
    send: (to, body) =>
      to === self ? clock.defer(() => snapshots.onMessage(self, body)) : shared.send(to, { type: 'pin', body }),
    readPin: (node, request, waiter) => {
      if (node === self) return snapshots.pins.read(self, request, waiter);
      if (heartbeats.hasEnded(node)) return waiter.reply(expired(`${nodeName(node)} has stopped`));
      // A silent node may still have its pins, so the read is retried for as long as a silent link is kept.
      const { peerSilenceRoundsMax, heartbeatRoundMs } = settings.timings;
      if (heartbeats.missedForMs(node) > peerSilenceRoundsMax * heartbeatRoundMs)
        return waiter.reply(expired(`${nodeName(node)} does not answer`));
      heartbeats.need(node);
      router.forwardTo(node, request, waiter);
    },
  };
  const snapshots = new ClusterSnapshots(snapshotHost, stateStorage, metrics);
  const watches = new WatchHub({
    ...shared,
    protocols: options.protocols,
    metrics,
    stateStorage,
    schedule: () => loop.schedule(),
    onWatched: (group) => loop.wake(group),
    trailsLeader: (group) =>
      shared.trailsLeader(group) || (complaints.isShunned && shared.replicas.get(group)?.leader !== self),
  });
  return { exports, snapshots, watches };
}
