/**
 * Wires the replicas that a member hosts to the parts that they share, which own their state. docs/internals/architecture.md describes
 * the data path.
 */
import type { Address, CheckInState, GroupId, GroupLayout, Layout, NodeId, NodeLayout } from '@kvorum/common';
import { clusterVersionOf, METADATA_GROUP, nodeName } from '@kvorum/common';
import { GroupNews } from './group-news.ts';
import type { HostOptions, HostPorts } from './host-options.ts';
import { reconcile } from './layout/reconcile.ts';
import { isLayoutChange } from './layout/replicated-layout.ts';
import { removalOf } from './layout/roster.ts';
import { establish } from './membership/established.ts';
import { LayoutManager } from './membership/layout-manager.ts';
import { LeaderBalancer } from './membership/leader-balancer.ts';
import { LearnerGroups } from './membership/learner-groups.ts';
import type { Member } from './membership/member.ts';
import { RebuildGuard } from './membership/rebuild-guard.ts';
import { NodeFitness } from './node-fitness.ts';
import type { NodeLoop } from './node-loop.ts';
import { PeerDispatcher } from './peer-dispatch.ts';
import type { PeerMessage } from './peer-protocol.ts';
import { ClockWatch } from './peers/clock-watch.ts';
import { answersByGroup, Heartbeats } from './peers/heartbeats.ts';
import type { HeartbeatReplies } from './peers/liveness.ts';
import { PeerLiveness } from './peers/liveness.ts';
import { ExpiryBudget } from './replication/expiry-budget.ts';
import type { FlusherHost } from './replication/flusher.ts';
import { Flusher } from './replication/flusher.ts';
import type { ReplicaHost } from './replication/group-replica.ts';
import { GroupReplica } from './replication/group-replica.ts';
import type { NodeServices } from './replication/node-services.ts';
import { noServices } from './replication/node-services.ts';
import { ReplicaSet } from './replication/replica-set.ts';
import type { ReplicaEvent } from './replication/replication-protocol.ts';
import { UnknownProtocol } from './replication/replication-protocol.ts';
import { SnapshotReceiver } from './replication/snapshot-receiver.ts';
import { SnapshotSender } from './replication/snapshot-sender.ts';
import { WorkBudget } from './replication/work-budget.ts';
import { DiskGuard } from './requests/disk-guard.ts';
import { Exports } from './requests/exports.ts';
import { PeerReadBudgets } from './requests/peer-read-budgets.ts';
import { Router } from './requests/router.ts';
import { ClusterSnapshots } from './snapshots/cluster-snapshots.ts';
import { expired } from './snapshots/snapshot-host.ts';
import { fitToVolume } from './storage/fit-to-volume.ts';
import { Coordinator } from './transactions/coordinator.ts';
import type { Stamp } from './state/batch.ts';
import { supports } from './versions/features.ts';
import { WatchHub } from './watch/watch-hub.ts';

/** Each incarnation numbers its snapshot transfers and its disk shortages within its own range of this size. */
const TRANSFERS_PER_INCARNATION = 2 ** 20;
/** And its barriers, pins and cluster snapshots within one of this size. */
const SNAPSHOT_IDS_PER_INCARNATION = 2 ** 28;

export class HostedGroups implements Member {
  readonly self: NodeId;
  readonly router: Router;
  readonly exports: Exports;
  readonly watches: WatchHub;
  /** @internal */
  readonly snapshots: ClusterSnapshots;
  /** @internal */
  readonly fitness: NodeFitness;
  /** @internal */
  readonly clocks: ClockWatch;
  readonly #ports: HostPorts;
  readonly #options: HostOptions;
  readonly #loop: NodeLoop;
  readonly #eventLog: GroupNews;
  readonly #heartbeats: Heartbeats;
  readonly #liveness: PeerLiveness;
  readonly #balancer: LeaderBalancer;
  readonly #layouts: LayoutManager;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #flusher: Flusher;
  readonly #expiryBudget: ExpiryBudget;
  readonly #workBudget: WorkBudget;
  readonly #diskGuard: DiskGuard;
  readonly #transactions: Coordinator;
  readonly #rebuildGuard: RebuildGuard;
  readonly #dispatcher: PeerDispatcher;
  readonly #set: ReplicaSet;
  readonly #learning: LearnerGroups;
  readonly #readBudgets: PeerReadBudgets;
  #isDiskStalled = false;
  #walWaitsForSpace = false;
  /** Whether requests have waited for a slow link in this heartbeat round. */
  #hasDelayedRequests = false;
  #lastRoundMs: number;

  /** Reads the logs and states of the groups. Throws CorruptRecord, UnknownFormat or UnknownProtocol if one is unusable. */
  constructor(ports: HostPorts, loop: NodeLoop, options: HostOptions) {
    const { clock, logger, stateStorage } = ports;
    const { self, incarnation, protocols, measures } = options;
    const { space } = ports.logStorage;
    const settings = fitToVolume(options.settings, space, options.layout.groups.length);
    this.self = self;
    this.#ports = ports;
    this.#options = { ...options, settings };
    this.#loop = loop;
    this.#lastRoundMs = clock.monotonicMs();
    this.fitness = new NodeFitness(clock, settings.timings, this, options.layout);
    this.#eventLog = new GroupNews(logger, this);
    this.#set = new ReplicaSet(
      ports,
      {
        self,
        instance: options.instance,
        create: (group) => this.#createReplica(group),
        onClosed: (group) => this.#onClosed(group),
        whenCommitted: (done) => loop.whenCommitted(done),
      },
      options.layout,
    );
    const { replicas } = this.#set;
    const send = (to: NodeId, message: PeerMessage): void => loop.send(to, message);
    const layout = (): Layout => this.#layouts.current;
    this.#learning = new LearnerGroups(options.learning, {
      self,
      layout,
      submit: (request, reply) => this.router.submitInternal(request, { reply }),
      onUnhosted: options.onLearnt,
    });

    this.clocks = new ClockWatch(clock, logger, { send, layout });
    const heartbeats = new Heartbeats(
      clock,
      logger,
      [],
      {
        send,
        onHeartbeatRound: (replies) => this.#onHeartbeatRound(replies),
        onRoundTrip: (ms) => measures.heartbeatRoundTrip.observe(ms / 1000),
        onSuspected: () => measures.suspicions.add(1),
      },
      settings.timings,
    );
    const liveness = new PeerLiveness(options, { heartbeats, replicas, layout, send });
    this.#heartbeats = heartbeats;
    this.#liveness = liveness;
    this.#balancer = new LeaderBalancer(clock, settings.timings, {
      self,
      replicas,
      liveness,
      shouldHandOver: (replica) => this.#hungFlushMs !== undefined || this.#diskGuard.shouldHandOver(replica),
    });
    this.#layouts = new LayoutManager(ports, options, {
      replicas,
      heartbeats,
      isUpToDate: (node) => (node === self ? this.#learning.isEmpty : liveness.isAvailable(node)),
      submit: (request) => this.router.submitInternal(request, { reply: () => undefined }),
      connect: (next) => this.#connect(next),
      onAdopted: (next, former) => this.#onLayoutAdopted(next, former),
    });

    const peers = {
      send,
      incarnationOf: (node: NodeId) => heartbeats.incarnationOf(node),
      isAlive: (node: NodeId) => !this.suspects(node),
      isDelayed: (node: NodeId) => heartbeats.slowLinks.isDelayed(node),
    };
    this.#readBudgets = new PeerReadBudgets(ports.transport, settings.limits);
    this.router = new Router({
      ...peers,
      clock,
      self,
      incarnation,
      settings,
      protocols,
      layout,
      replica: (group) => replicas.get(group),
      isLayoutChange: (request) => isLayoutChange(request, layout().clusterId),
      mayUseTokenTable: (peer, request) => options.access?.mayUseTable(peer, request) === true,
      admit: (replica, request, waiter) => this.#transactions.admit(replica, request, waiter),
      readPin: (from, request, waiter) => this.snapshots.pins.read(from, request, waiter),
      readBudgetOf: (peer) => this.#readBudgets.of(peer),
      onForward: (reason, to) => {
        measures.forwards[reason].add(1);
        heartbeats.need(to);
      },
      onDelayed: () => (this.#hasDelayedRequests = true),
      onRedirect: (reason) => measures.redirects[reason].add(1),
    });

    const snapshotHost = {
      ...peers,
      applied: (group: GroupId) => replicas.get(group)?.applied,
      othersOf: (group: GroupId) => replicas.get(group)?.hosts.filter((node) => node !== self) ?? [],
      onInstalled: (group: GroupId) => replicas.get(group)?.input({ type: 'snapshot-installed' }),
    };
    const firstTransfer = incarnation * TRANSFERS_PER_INCARNATION;
    this.#sender = new SnapshotSender(stateStorage, snapshotHost, settings, measures.metrics);
    this.#receiver = new SnapshotReceiver(ports, snapshotHost, firstTransfer, settings, measures.metrics);
    const flusherHost: FlusherHost = {
      self,
      replicas,
      retainFrom: (group) => this.#sender.retainFrom(group),
      onWritten: (mutation) => {
        if (supports(layout(), 'transfersFollowFlushes')) this.#sender.onFlushed(mutation);
      },
    };
    this.#flusher = new Flusher(clock, stateStorage, flusherHost, settings, measures.checkpointDuration);
    this.#expiryBudget = new ExpiryBudget({ replicas, layout, costMs: () => this.#workBudget.costMs }, settings.limits);
    this.#workBudget = new WorkBudget(clock, settings.limits, (group) => loop.wake(group));
    this.#diskGuard = new DiskGuard({
      ...peers,
      self,
      space,
      replicas,
      layout,
      stateStorage: ports.stateStorage,
      flusher: this.#flusher,
      isDiskFull: () => ports.logStorage.isFull,
      leadsReadOnly: (replica) => this.#leadsReadOnly(replica),
      missedForMs: (peer) => heartbeats.missedForMs(peer),
      isAvailable: (node) => liveness.isAvailable(node),
    });
    this.#transactions = new Coordinator(
      {
        clock,
        replicas,
        layout,
        sendToLeader: (request, waiter) => this.router.submitInternal(request, waiter),
        admit: (replica, request, waiter) => this.#diskGuard.submit(replica, request, waiter),
      },
      measures.metrics,
    );
    const rebuildHost = {
      ...peers,
      self,
      replicas,
      layout,
      isAvailable: (node: NodeId) => liveness.isAvailable(node),
      flusher: this.#flusher,
      isLearner: () => !this.#learning.isEmpty,
      rebuild: () => options.onRebuild?.(),
    };
    this.#rebuildGuard = new RebuildGuard(ports, rebuildHost, firstTransfer);
    this.exports = new Exports(
      stateStorage,
      clock,
      {
        read: (request, waiter) => this.router.submit(request, false, waiter),
        flush: (done) => this.#flusher.flushAll(done),
        isDiskFull: () => ports.logStorage.isFull,
        applied: snapshotHost.applied,
      },
      settings,
    );
    let lastSnapshotId = incarnation * SNAPSHOT_IDS_PER_INCARNATION;
    this.snapshots = new ClusterSnapshots(
      {
        self,
        clock,
        settings,
        replicas,
        layout,
        roundTripMs: () => heartbeats.roundTripMs,
        nextId: () => (lastSnapshotId += 1),
        hasRestarted: (node, id) => id < heartbeats.incarnationOf(node) * SNAPSHOT_IDS_PER_INCARNATION,
        send: (to, body) =>
          to === self ? clock.defer(() => this.snapshots.onMessage(self, body)) : send(to, { type: 'pin', body }),
        sendToLeader: (request, waiter) => this.router.submitInternal(request, waiter),
        readPin: (node, request, waiter) => {
          if (node === self) return this.snapshots.pins.read(self, request, waiter);
          if (heartbeats.hasEnded(node)) return waiter.reply(expired(`${nodeName(node)} has stopped`));
          // A silent node may still have its pins, so the read is retried for as long as a silent link is kept.
          const { peerSilenceRoundsMax, heartbeatRoundMs } = settings.timings;
          if (heartbeats.missedForMs(node) > peerSilenceRoundsMax * heartbeatRoundMs)
            return waiter.reply(expired(`${nodeName(node)} does not answer`));
          heartbeats.need(node);
          this.router.forwardTo(node, request, waiter);
        },
      },
      stateStorage,
      measures.metrics,
    );

    this.watches = new WatchHub({
      self,
      clock,
      settings,
      protocols,
      layout,
      metrics: measures.metrics,
      stateStorage,
      sendToLeader: (request, waiter) => this.router.submitInternal(request, waiter),
      schedule: () => loop.schedule(),
      onWatched: (group) => loop.wake(group),
    });

    this.#dispatcher = new PeerDispatcher(ports, options, {
      replicas,
      heartbeats,
      liveness,
      clocks: this.clocks,
      layouts: this.#layouts,
      router: this.router,
      diskGuard: this.#diskGuard,
      rebuildGuard: this.#rebuildGuard,
      snapshots: this.snapshots,
      sender: this.#sender,
      receiver: this.#receiver,
      send,
    });
    this.#set.start();
  }

  get layout(): Layout {
    return this.#layouts.current;
  }

  get replicas(): ReadonlyMap<GroupId, GroupReplica> {
    return this.#set.replicas;
  }

  /** Whether the disk holds data of a group that this node no longer hosts. */
  get hasLeftovers(): boolean {
    return this.#set.hasLeftovers;
  }

  get heartbeats(): Pick<Heartbeats, 'need' | 'silentForMs' | 'answerOf'> {
    return this.#heartbeats;
  }

  get heartbeatDelayMs(): number {
    return this.#heartbeats.delayMs;
  }

  /** The number of peer frames and messages that failed to decode. */
  get badFrames(): number {
    return this.#dispatcher.badFrames;
  }

  /** Whether this node is in the layout. */
  get isNamed(): boolean {
    return this.layout.nodes.some(({ id }) => id === this.self);
  }

  /** Whether this node is in the layout and all groups of which it is a member appear to be available. */
  get healthy(): boolean {
    return (
      this.isNamed &&
      [...this.replicas.values()].every(
        (replica) => (replica.healthy && !this.#leadsReadOnly(replica)) || !replica.members.includes(this.self),
      )
    );
  }

  /** Whether the disk is full, or a WAL write has been pending so long that this node gives up leadership. */
  get isDiskStalled(): boolean {
    return this.#isDiskStalled;
  }

  /** The size so far of the snapshot that this node is receiving for the group, if any. */
  copiedBytesOf(group: GroupId): number | undefined {
    return this.#receiver.receivedBytesOf(group);
  }

  suspects(node: NodeId): boolean {
    return this.#heartbeats.suspects.has(node);
  }

  /** Whether the node is this one, or has answered a heartbeat and is not suspected. */
  answers(node: NodeId): boolean {
    return node === this.self || (this.#heartbeats.incarnationOf(node) > 0 && !this.suspects(node));
  }

  /** For how long the node has been suspected; 0 while it is not. */
  missedForMs(node: NodeId): number {
    return this.#heartbeats.missedForMs(node);
  }

  start(): void {
    const { clusterId, nodes, groups, nodeIds } = this.layout;
    this.#connect(this.layout);
    const size = `${nodes.length} nodes, ${groups.length - 1} partitions`;
    const outside = removalOf(this.layout, this.#options.instance) === 'dead' ? 'waits as a spare' : 'can be stopped';
    const role = this.isNamed
      ? `this is ${nodeName(this.self)}`
      : `${nodeName(this.self)} was removed, and this server ${outside}`;
    this.#ports.logger.info(`cluster ${clusterId} ${nodeIds === undefined ? 'is formed:' : 'has'} ${size}; ${role}`);
    this.#heartbeats.start(this.#ports.random);
  }

  stop(): void {
    this.#set.stop();
    this.#dispatcher.stop();
    this.#heartbeats.stop();
    this.#flusher.stop();
    this.#rebuildGuard.stop();
    this.#sender.close();
    this.#receiver.close();
    this.exports.close();
    this.snapshots.stop();
    this.#transactions.stop();
    this.watches.stop();
  }

  /** Stops and closes the replicas, so that another instance can use the ports. */
  close(): void {
    this.stop();
    this.router.close();
    this.#set.closeAll();
  }

  /** Closes the replicas and deletes the data of all groups. */
  wipe(done: () => void): void {
    this.close();
    this.#set.wipe(done);
  }

  /** Transfers leadership before a shutdown. Calls back at the end of a heartbeat round with no transfer in flight. */
  handOver(done: () => void): void {
    this.#balancer.handOver(done);
  }

  /** Serves the watches, logs the group events of the turn, and renews the budgets. */
  endTurn(): void {
    this.watches.endTurn();
    this.#readBudgets.endTurn();
    this.#workBudget.endTurn();
    this.#eventLog.flush();
  }

  /** Calls back once everything applied so far is on disk. */
  flush(done: () => void): void {
    this.#flusher.flushAll(done);
  }

  /** Adopts a newer layout, and updates addresses, peers and replicas to match. */
  adoptLayout(layout: Layout): void {
    this.#layouts.adopt(layout);
  }

  /** Proposes a layout of the next epoch. A concurrent change makes the proposal fail. */
  proposeLayout(next: Layout): void {
    this.#layouts.propose(next);
  }

  /** Proposes the address of a member, if the layout has another one. */
  noteAddress(instance: string, address: Address): void {
    this.#layouts.noteAddress(instance, address);
  }

  /** Proposes that `next` replace a member that lost its data. Returns the refusal if that is unsafe. */
  replaceNode(lost: NodeId, next: Omit<NodeLayout, 'id'>): CheckInState | undefined {
    return this.#layouts.replaceNode(lost, next);
  }

  #onLayoutAdopted(layout: Layout, former: Layout): void {
    this.#set.adopt(layout);
    this.#learning.onLayout(former, layout);
    this.#balancer.onLayout(former, layout);
    this.#connect(layout);
    this.#ports.logger.info(`the layout has epoch ${layout.epoch} now`);
    this.#options.onLayout(layout, () => this.#set.onDurable(layout), former);
    this.#establish();
  }

  /** Proposes the configurations that this node leads and the layout lacks. A conflicting change makes it try again. */
  #establish(): void {
    const request = establish(this.layout, this.replicas);
    if (request !== undefined) this.router.submitInternal(request, { reply: () => undefined });
  }

  #createReplica(layout: GroupLayout): GroupReplica {
    const { self, settings, protocols, incarnation, createMachine, measures } = this.#options;
    const { logStorage, stateStorage, clock } = this.#ports;
    const protocol = protocols.get(layout.protocol);
    if (protocol === undefined) throw new UnknownProtocol(layout, protocols.keys());
    const { id: group, members, configuration } = layout;
    const identity = { group, self, members, configuration, incarnation, isLearner: this.#learning.has(group) };
    const context = {
      ...identity,
      clock,
      settings,
      metrics: measures.metrics,
      logStorage,
      stateStorage,
      createMachine,
    };
    const host: ReplicaHost = {
      wake: (id) => this.#loop.wake(id),
      wakeToWrite: (id) => this.#loop.wakeToWrite(id),
      onEvent: (id, event) => this.#onEvent(id, event),
    };
    const budgets = { ...noServices, expiryBudget: this.#expiryBudget, workBudget: this.#workBudget };
    const open = (services: NodeServices): GroupReplica =>
      new GroupReplica(protocol, { ...context, ...services }, host);
    const openDataGroup = (changes: NodeServices['changes']): GroupReplica =>
      open({
        ...budgets,
        changes,
        isObserved: () => this.watches.isWatched(group),
        shouldPaceExpiry: () => this.#diskGuard.shouldPaceDeletes(group),
        spareForHistory: () => this.#diskGuard.spareForHistory(group),
        stamp: () => this.#stampOf(group),
      });
    const replica = group === METADATA_GROUP ? open(budgets) : this.watches.openGroup(group, openDataGroup);
    this.#balancer.onOpened(replica);
    return replica;
  }

  #stampOf(group: GroupId): Stamp | undefined {
    const { layout } = this;
    if (!supports(layout, 'history')) return undefined;
    const wallMs = Math.max(0, Math.floor(this.#ports.clock.wallMs()));
    const spareBytes = this.#diskGuard.spareForHistory(group);
    const clusterVersion = supports(layout, 'overdueAbsent') ? clusterVersionOf(layout) : undefined;
    return { wallMs, shares: layout.groups.length - 1, spareBytes, clusterVersion };
  }

  #onClosed(group: GroupId): void {
    this.#sender.forget(group);
    this.#receiver.forget(group);
    this.#eventLog.forget(group);
    this.watches.closeGroup(group);
  }

  #connect(layout: Layout): void {
    // The members refuse links from a removed node.
    const plan = this.isNamed ? reconcile([], layout, this.self) : { peers: [], partners: [] };
    this.#liveness.setPeers(plan);
    this.#ports.transport.setPeers(this.self, layout.clusterId, plan.peers, {
      onFrame: (from, frame) => this.#dispatcher.onFrame(from, frame),
      onLinked: (peer) => this.#heartbeats.onLinked(peer),
      onEnded: (peer) => this.#heartbeats.onEnded(peer),
      onProgress: (peer, direction) => this.#heartbeats.onProgress(peer, direction),
      onDuplicate: (peer, evidence) => this.#options.onDuplicate(`${nodeName(peer)} reports that ${evidence}`),
    });
  }

  /** Heartbeat rounds drive the periodic work of all parts. */
  #onHeartbeatRound(replies: HeartbeatReplies): void {
    this.#options.peerCommits.save();
    const hungReadMs = this.#hungReadMs;
    const stalled = this.#loop.onHeartbeatRound() || hungReadMs !== undefined;
    this.#walWaitsForSpace = stalled && this.#ports.logStorage.isFull && hungReadMs === undefined;
    const hungFlushMs = this.#hungFlushMs;
    const isDiskSound = !stalled && hungFlushMs === undefined;
    this.#isDiskStalled = !isDiskSound || this.#ports.logStorage.isFull;
    this.#diskGuard.onHeartbeatRound();
    this.#rebuildGuard.onHeartbeatRound();
    this.#eventLog.onHeartbeatRound(this.#loop.hungCommitMs, hungReadMs, hungFlushMs);
    this.#liveness.onRound(
      replies,
      isDiskSound && !this.#diskGuard.isLow && !this.#balancer.isLeaving && !this.#isCatchingUp(),
    );
    const nowMs = this.#ports.clock.monotonicMs();
    const roundSeconds = (nowMs - this.#lastRoundMs) / 1000;
    this.#lastRoundMs = nowMs;
    const byGroup = answersByGroup(replies);
    const { slowLinks } = this.#heartbeats;
    const { delayed } = slowLinks;
    this.#hasDelayedRequests = false;
    this.fitness.onHeartbeatRound(byGroup, nowMs);
    for (const [group, replica] of this.replicas) {
      if (replica.leader === 0) this.#options.measures.leaderless.add(roundSeconds);
      let answers = byGroup.get(group) ?? new Map<NodeId, Uint8Array>();
      if (delayed.size > 0) {
        const { members, leader, term } = replica;
        this.#hasDelayedRequests ||= leader === this.self && !slowLinks.hasPromptMajority(members, answers);
        answers = slowLinks.withoutFloodedLeader(term.node, members, answers);
      }
      replica.onHeartbeatRound(answers, stalled && !this.#leadsReadOnly(replica), nowMs, delayed);
    }
    this.#balancer.onHeartbeatRound();
    this.router.onHeartbeatRound();
    this.#transactions.onHeartbeatRound();
    if (this.#hasDelayedRequests) this.#options.onDelayed?.();
    this.#sender.onHeartbeatRound();
    this.#receiver.onHeartbeatRound();
    this.exports.onHeartbeatRound();
    this.snapshots.onHeartbeatRound();
    this.#learning.onHeartbeatRound();
    this.#establish();
    this.#options.control?.onHeartbeatRound();
    this.#options.access?.onHeartbeatRound();
  }

  /** No other node can take over from a sole member, so it keeps serving reads while its WAL waits for disk space. */
  #leadsReadOnly(replica: GroupReplica): boolean {
    return this.#walWaitsForSpace && replica.hosts.length === 1 && replica.leader === this.self;
  }

  /** A read that hangs stops no heartbeat, so it must make the node unfit to lead as a WAL write does. */
  get #hungReadMs(): number | undefined {
    const { stalledCommitRoundsMax, heartbeatRoundMs } = this.#options.settings.timings;
    const { longestLoadMs = 0 } = this.#ports.stateStorage;
    return longestLoadMs > stalledCommitRoundsMax * heartbeatRoundMs ? longestLoadMs : undefined;
  }

  /** With a flush that hangs a node can serve for a while, so it leads until another can. A wait for space is the disk guard's concern. */
  get #hungFlushMs(): number | undefined {
    return this.#ports.logStorage.isFull || this.#diskGuard.isLow ? undefined : this.#flusher.hungMs;
  }

  /** Whether this node, as a leader, would have to catch up before it could serve. */
  #isCatchingUp(): boolean {
    if (!this.#learning.isEmpty || this.#receiver.isFetching) return true;
    return [...this.replicas.values()].some(({ applied }) => applied?.isBehind === true);
  }

  #onEvent(group: GroupId, event: ReplicaEvent): void {
    const { measures } = this.#options;
    switch (event.type) {
      case 'applied':
        this.#flusher.onApplied(group);
        this.watches.onApplied(group);
        this.exports.onApplied(group);
        this.snapshots.pins.onApplied(group);
        if (group === METADATA_GROUP) this.#layouts.onMetadataApplied();
        return;
      case 'leading':
        this.#eventLog.tell(group, event);
        this.#options.onElected?.(group, event.term.number, this.#eventLog.reasonToLead(group));
        if (group === METADATA_GROUP) this.#layouts.onLeadingMetadata();
        this.#establish();
        return;
      case 'heartbeat-changed':
        this.#liveness.broadcast(group);
        return;
      case 'standing':
        measures.elections[this.#eventLog.onStanding(group)].add(1);
        return;
      case 'leader-changed':
        this.#balancer.onLeaderChanged(group, event.term, event.former);
        measures.leaderChanges.add(1);
        this.#eventLog.tell(group, event);
        return;
      case 'leader-transferred':
        this.#balancer.onTransferred(group);
        measures.leaderTransfers.add(1);
        this.#eventLog.tell(group, event);
        return;
      case 'asked-to-lead':
        this.#balancer.onAskedToLead(group, event.from);
        this.#eventLog.tell(group, event);
        return;
      case 'quorum-lost':
      case 'stepped-down':
      case 'implausible':
      case 'learner-waits':
      case 'reconfigured':
        this.#eventLog.tell(group, event);
        return;
      case 'bad-message':
        this.#dispatcher.onBadFrame(event.from, event.reason);
        return;
      case 'other-log':
        // A diverged follower stops the node, which must not happen in the middle of a turn.
        if (event.follows) this.#ports.clock.defer(() => this.#options.onOtherLog(group, event.from));
        else this.#eventLog.tell(group, event);
        return;
      case 'learner-done':
        this.#learning.delete(group);
        this.#eventLog.tell(group, event);
        // The entries that the replica received in this step are not durable yet.
        this.#ports.clock.defer(() => this.#loop.whenCommitted(() => this.#options.onLearnt([group])));
        return;
      case 'retention-exceeded':
        measures.retentionExceeded.add(1);
        this.#eventLog.tell(group, event);
        return;
      case 'snapshot-needed':
        // A transfer that cannot be written would only pin the sender's tables and logs. The leader offers it again.
        if (this.#ports.logStorage.isFull) return;
        if (this.#receiver.fetch(group, event.from, event.atLeast)) this.#eventLog.tell(group, event);
        return;
    }
  }
}
