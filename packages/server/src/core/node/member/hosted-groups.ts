/**
 * A running member: opens its replicas, and delivers heartbeat rounds, layouts and replica events to the shared parts
 * (member-parts.ts). The parts own their state. docs/internals/architecture.md describes the data path.
 */
import type { Address, CheckInState, GroupId, GroupLayout, Layout, NodeId, NodeLayout } from '@kvorum/common';
import { clusterVersionOf, METADATA_GROUP, METADATA_PROTOCOL, nodeName } from '@kvorum/common';
import type { ErasureStatus, NodeStatus, PeerStatus, QuotaStatus } from '@kvorum/common/internal';
import { supports } from '@kvorum/common/internal';
import { pluralize } from '../../support/pluralize.ts';
import { GroupEventLog } from './group-event-log.ts';
import type { HostOptions, HostPorts } from './host-options.ts';
import { reconcile } from '../../layout/reconcile.ts';
import { removalOf } from '../../layout/roster.ts';
import type { MemberParts } from './member-parts.ts';
import { wireParts } from './member-parts.ts';
import { establish } from '../../cluster/membership/established.ts';
import type { Member } from '../../cluster/membership/member.ts';
import { NodeFitness } from './node-fitness.ts';
import type { NodeLoop } from './node-loop.ts';
import type { ClockWatch } from '../../cluster/peers/clock-watch.ts';
import type { Heartbeats } from '../../cluster/peers/heartbeats.ts';
import { answersByGroup } from '../../cluster/peers/heartbeats.ts';
import type { HeartbeatReplies } from '../../cluster/peers/liveness.ts';
import type { Verdict } from '../../cluster/peers/peer-health.ts';
import { impairmentOf, judgePeer } from '../../cluster/peers/peer-health.ts';
import { QuietRounds } from '../../cluster/peers/quiet-rounds.ts';
import type { ReplicaHost } from '../../replication/group-replica.ts';
import { GroupReplica } from '../../replication/group-replica.ts';
import type { NodeServices } from '../../replication/node-services.ts';
import { noServices } from '../../replication/node-services.ts';
import type { ReplicaEvent } from '../../replication/replication-protocol.ts';
import { UnknownProtocol } from '../../replication/replication-protocol.ts';
import type { Exports } from '../../requests/exports.ts';
import type { Router } from '../../requests/router.ts';
import type { ClusterSnapshots } from '../../features/snapshots/cluster-snapshots.ts';
import { fitToVolume } from '../../storage/fit-to-volume.ts';
import type { EntryHeader } from '../../state/batch.ts';
import type { WatchHub } from '../../features/watch/watch-hub.ts';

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
  readonly #eventLog: GroupEventLog;
  readonly #keyHolds = { bytes: 0 };
  readonly #quietRounds = new QuietRounds();
  readonly #parts: MemberParts;
  #isDiskStalled = false;
  #walWaitsForSpace = false;
  /** Whether requests have waited for a slow link in this heartbeat round. */
  #hasDelayedRequests = false;
  #lastRoundMs: number;

  /**
   * Reads the logs and states of the groups. Throws CorruptRecord, UnknownFormat or UnknownProtocol if one is unusable.
   */
  constructor(ports: HostPorts, loop: NodeLoop, options: HostOptions) {
    const { clock, logger } = ports;
    const settings = fitToVolume(options.settings, ports.logStorage.space, options.layout.groups.length);
    this.self = options.self;
    this.#ports = ports;
    this.#options = { ...options, settings };
    this.#loop = loop;
    this.#lastRoundMs = clock.monotonicMs();
    this.fitness = new NodeFitness(clock, settings.timings, this, options.layout);
    this.#eventLog = new GroupEventLog(logger, this);
    this.#parts = wireParts({
      ports,
      options: this.#options,
      loop,
      parts: () => this.#parts,
      createReplica: (group) => this.#createReplica(group),
      onClosed: (group) => this.#onClosed(group),
      onHeartbeatRound: (replies) => this.#onHeartbeatRound(replies),
      connect: (layout) => this.#connect(layout),
      onLayoutAdopted: (layout, former) => this.#onLayoutAdopted(layout, former),
      onDelayed: () => (this.#hasDelayedRequests = true),
      shouldHandOver: () => this.#shouldHandOver,
      leadsReadOnly: (replica) => this.#leadsReadOnly(replica),
    });
    this.router = this.#parts.router;
    this.exports = this.#parts.exports;
    this.watches = this.#parts.watches;
    this.snapshots = this.#parts.snapshots;
    this.clocks = this.#parts.clocks;
    this.#parts.set.start();
  }

  get layout(): Layout {
    return this.#parts.layouts.current;
  }

  get replicas(): ReadonlyMap<GroupId, GroupReplica> {
    return this.#parts.set.replicas;
  }

  /** Whether the disk holds data of a group that this node no longer hosts. */
  get hasLeftovers(): boolean {
    return this.#parts.set.hasLeftovers;
  }

  /** @internal */
  get erasure(): ErasureStatus | undefined {
    return this.#parts.eraser.status;
  }

  /** @internal */
  get rebuildObstacle(): string | undefined {
    return this.#parts.rebuildGuard.obstacle;
  }

  /** @internal */
  get quotas(): QuotaStatus[] {
    return this.#parts.quotaGuard.status;
  }

  get heartbeats(): Pick<Heartbeats, 'need' | 'silentForMs' | 'answerOf' | 'incarnationOf'> {
    return this.#parts.heartbeats;
  }

  get heartbeatDelayMs(): number {
    return this.#parts.heartbeats.delayMs;
  }

  /** The number of peer frames and messages that failed to decode. */
  get badFrames(): number {
    return this.#parts.dispatcher.badFrames;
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

  /** Whether the disk is full, or a WAL write has been pending so long that this node steps down as leader. */
  get isDiskStalled(): boolean {
    return this.#isDiskStalled;
  }

  /** The size so far of the snapshot that this node is receiving for the group, if any. */
  copiedBytesOf(group: GroupId): number | undefined {
    return this.#parts.receiver.receivedBytesOf(group);
  }

  suspects(node: NodeId): boolean {
    return this.#parts.heartbeats.suspects.has(node);
  }

  /** Whether the node is this one, or has answered a heartbeat and is not suspected. */
  answers(node: NodeId): boolean {
    return node === this.self || (this.#parts.heartbeats.incarnationOf(node) > 0 && !this.suspects(node));
  }

  /** The verdict on the health of a peer, or of this node. @internal */
  verdictOf(node: NodeId): Verdict {
    return this.#parts.liveness.verdictOf(node, this.#ports.clock.monotonicMs());
  }

  /** Whether a fault of this node makes any other member a better one for clients. @internal */
  get isImpaired(): boolean {
    return this.#isDiskStalled || this.#shouldHandOver || this.#parts.diskSpeed.isSlow;
  }

  /** Whether the node's address refuses connections. @internal */
  hasEnded(node: NodeId): boolean {
    return this.#parts.heartbeats.hasEnded(node);
  }

  /** What the status says about a peer's health, besides the suspicion. @internal */
  symptomsOf(node: NodeId): Pick<PeerStatus, 'refusesConnections' | 'impairment'> {
    const health = this.#parts.heartbeats.healthOf(node);
    return {
      refusesConnections: health.hasEnded || undefined,
      impairment: impairmentOf(health, this.#ports.clock.monotonicMs()),
    };
  }

  /** @internal */
  get slowDisk(): NodeStatus['slowDisk'] {
    return this.#parts.diskSpeed.status;
  }

  /** Whether the status calls the disk slow or stalled. A full disk has a cause of its own. @internal */
  get isDiskSlow(): boolean {
    return this.#parts.diskSpeed.isSlow || (this.#isDiskStalled && !this.#ports.logStorage.isFull);
  }

  /** Whether most peers find this node erratic. @internal */
  get isShunned(): boolean {
    return this.#parts.complaints.isShunned;
  }

  /** For how long the node has been suspected; 0 while it is not. */
  missedForMs(node: NodeId): number {
    return this.#parts.heartbeats.missedForMs(node);
  }

  start(): void {
    const { clusterId, nodes, groups, nodeIds } = this.layout;
    this.#connect(this.layout);
    const size = `${pluralize(nodes.length, 'node')}, ${pluralize(groups.length - 1, 'partition')}`;
    const outside = removalOf(this.layout, this.#options.instance) === 'dead' ? 'waits as a spare' : 'can be stopped';
    const role = this.isNamed
      ? `this is ${nodeName(this.self)}`
      : `${nodeName(this.self)} was removed, and this server ${outside}`;
    this.#ports.logger.info(`cluster ${clusterId} ${nodeIds === undefined ? 'is formed:' : 'has'} ${size}; ${role}`);
    this.#parts.heartbeats.start(this.#ports.random);
  }

  stop(): void {
    this.#parts.set.stop();
    this.#parts.dispatcher.stop();
    this.#parts.heartbeats.stop();
    this.#parts.flusher.stop();
    this.#parts.rebuildGuard.stop();
    this.#parts.eraser.stop();
    this.#parts.sender.close();
    this.#parts.receiver.close();
    this.#parts.readScheduler.stop();
    this.exports.close();
    this.snapshots.stop();
    this.#parts.transactions.stop();
    this.#parts.waves.stop();
    this.#parts.quotaGuard.stop();
    this.#parts.firstCounts.stop();
    this.watches.stop();
  }

  /** Stops and closes the replicas, so that another instance can use the ports. */
  close(): void {
    this.stop();
    this.router.close();
    this.#parts.set.closeAll();
  }

  /** Closes the replicas and deletes the data of all groups. */
  wipe(done: () => void): void {
    this.close();
    this.#parts.set.wipe(done);
  }

  /** Transfers leadership before a shutdown. Calls back at the end of a heartbeat round with no transfer in flight. */
  handOver(done: () => void): void {
    this.#parts.balancer.handOver(done);
  }

  /** Serves the watches, logs the group events of the turn, and renews the budgets. */
  endTurn(): void {
    this.watches.endTurn();
    this.#parts.readBudgets.endTurn();
    this.#parts.readScheduler.endTurn();
    this.#parts.workBudget.endTurn();
    this.#parts.memoryGuard.endTurn();
    this.#eventLog.flush();
  }

  /** Calls back once everything applied so far is on disk. */
  flush(done: () => void): void {
    this.#parts.flusher.flushAll(done);
  }

  /** Adopts a newer layout, and updates addresses, peers and replicas to match. */
  adoptLayout(layout: Layout): void {
    this.#parts.layouts.adopt(layout);
  }

  /** Proposes a layout of the next epoch. A concurrent change makes the proposal fail. */
  proposeLayout(next: Layout): void {
    this.#parts.layouts.propose(next);
  }

  /** Proposes the address of a member, if the layout has another one. */
  noteAddress(instance: string, address: Address): void {
    this.#parts.layouts.noteAddress(instance, address);
  }

  /** Proposes that `next` replace a member that lost its data. Returns the refusal if that is unsafe. */
  replaceNode(lost: NodeId, next: Omit<NodeLayout, 'id'>): CheckInState | undefined {
    return this.#parts.layouts.replaceNode(lost, next);
  }

  #onLayoutAdopted(layout: Layout, former: Layout): void {
    this.#parts.set.adopt(layout);
    this.#parts.learning.onLayout(former, layout);
    this.#parts.balancer.onLayout(former, layout);
    if (layout.quotas !== undefined) this.#parts.firstCounts.update();
    this.#connect(layout);
    this.#ports.logger.info(`the layout has epoch ${layout.epoch} now`);
    this.#options.onLayout(layout, () => this.#parts.set.onDurable(layout), former);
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
    const { metrics } = measures;
    const protocol = protocols.get(layout.protocol);
    if (protocol === undefined) throw new UnknownProtocol(layout, protocols.keys());
    const { id: group, members, configuration } = layout;
    const identity = { group, self, members, configuration, incarnation, isLearner: this.#parts.learning.has(group) };
    const context = { ...identity, clock, settings, metrics, logStorage, stateStorage, createMachine };
    const host: ReplicaHost = {
      wake: (id) => this.#loop.wake(id),
      wakeToWrite: (id) => this.#loop.wakeToWrite(id),
      onEvent: (id, event) => this.#onEvent(id, event),
      onChange: () => this.#parts.liveness.onReplicaChanged(),
    };
    const budgets = {
      ...noServices,
      workBudget: this.#parts.workBudget,
      readScheduler: this.#parts.readScheduler,
      isDiskBehind: () => this.#parts.applyHold.holds(group) || this.#parts.memoryGuard.shouldWait(group),
      mayApply: () => !this.#parts.applyHold.holds(group) && this.#parts.memoryGuard.mayApply(group),
      hostedGroups: () => this.replicas.size,
      keyHolds: this.#keyHolds,
      limitsExpiry: () => supports(this.layout, 'expiryLimits'),
      overdueGroups: () => [...this.replicas.values()].filter(({ logState }) => logState?.hasOverdue === true).length,
    };
    const open = (services: NodeServices): GroupReplica =>
      new GroupReplica(protocol, { ...context, ...services }, host);
    const openDataGroup = (changes: NodeServices['changes']): GroupReplica =>
      open({
        ...budgets,
        changes,
        isObserved: () => this.watches.isWatched(group),
        shouldPaceExpiry: () => this.#parts.diskGuard.shouldPaceDeletes(group),
        spareForHistory: () => this.#parts.diskGuard.spareForHistory(group),
        historyShares: () => this.#historyShares,
        header: () => this.#headerOf(replica),
      });
    const replica: GroupReplica =
      group === METADATA_GROUP ? open(budgets) : this.watches.openGroup(group, openDataGroup);
    this.#parts.balancer.onOpened(replica);
    this.#parts.liveness.onReplicaChanged();
    return replica;
  }

  get #historyShares(): number {
    return supports(this.layout, 'history') ? this.layout.groups.length - 1 : 0;
  }

  #headerOf({ group, logState }: GroupReplica): EntryHeader | undefined {
    const { layout } = this;
    const shares = this.#historyShares;
    if (shares === 0) return undefined;
    const wallMs = Math.max(0, Math.floor(this.#ports.clock.wallMs()));
    const spareBytes = this.#parts.diskGuard.spareForHistory(group);
    const clusterVersion = supports(layout, 'overdueAbsent') ? clusterVersionOf(layout) : undefined;
    const limits = clusterVersion === undefined ? undefined : this.#parts.budgets.limitsOf(group);
    const { keptReplyBytesMax, sessionBytesMax } = limits ?? {};
    const deferred = clusterVersion === undefined ? undefined : logState?.coordination?.history.uncounted;
    const ignoresTags = layout.routing === 'key' ? supports(layout, 'retainedPages') : undefined;
    return { wallMs, shares, spareBytes, clusterVersion, keptReplyBytesMax, deferred, sessionBytesMax, ignoresTags };
  }

  #onClosed(group: GroupId): void {
    this.#parts.liveness.onReplicaChanged();
    this.#parts.sender.forget(group);
    this.#parts.receiver.forget(group);
    this.#eventLog.forget(group);
    this.watches.closeGroup(group);
  }

  #connect(layout: Layout): void {
    // The members refuse links from a removed node.
    const plan = this.isNamed ? reconcile([], layout, this.self) : { peers: [], partners: [] };
    this.#parts.liveness.setPeers(plan);
    this.#ports.transport.setPeers(this.self, layout.clusterId, plan.peers, {
      onFrame: (from, frame) => this.#parts.dispatcher.onFrame(from, frame),
      onLinked: (peer) => this.#parts.heartbeats.onLinked(peer),
      onEnded: (peer) => this.#parts.heartbeats.onEnded(peer),
      onProgress: (peer, direction) => this.#parts.heartbeats.onProgress(peer, direction),
      onDuplicate: (peer, evidence) => this.#options.onDuplicate(`${nodeName(peer)} reports that ${evidence}`),
    });
  }

  /** Heartbeat rounds drive the periodic work of all parts. */
  #onHeartbeatRound(replies: HeartbeatReplies): void {
    this.#options.peerCommits.save();
    const { stateStorage } = this.#ports;
    // A stalled read does not stop the heartbeats, so it must make the node unfit to lead, as a stalled WAL write does.
    const hungReadMs = this.#ifStalled(stateStorage.longestLoadMs);
    const stalledReadMs = this.#ifStalled(stateStorage.takeLongestReadMs?.()) ?? hungReadMs;
    if (stalledReadMs !== undefined) this.#parts.diskSpeed.onStalledRead(stalledReadMs);
    const isWalStalled = this.#loop.onHeartbeatRound() && !this.#parts.diskSpeed.isDelayUsual;
    const stalled = isWalStalled || hungReadMs !== undefined;
    this.#walWaitsForSpace = stalled && this.#ports.logStorage.isFull && hungReadMs === undefined;
    const hungFlushMs = this.#hungFlushMs;
    this.#isDiskStalled = stalled || hungFlushMs !== undefined || this.#ports.logStorage.isFull;
    this.#parts.diskSpeed.onHeartbeatRound();
    this.#parts.diskGuard.onHeartbeatRound();
    this.#parts.rebuildGuard.onHeartbeatRound();
    this.#parts.applyHold.onHeartbeatRound();
    const nowMs = this.#ports.clock.monotonicMs();
    const isQuiet = this.#quietRounds.onRound(replies, this.#isUntroubled, this.replicas, nowMs);
    this.#parts.budgets.onHeartbeatRound(isQuiet);
    this.#eventLog.onHeartbeatRound(isWalStalled ? this.#loop.hungCommitMs : undefined, hungReadMs, hungFlushMs);
    this.#parts.complaints.onHeartbeatRound(nowMs);
    this.#parts.liveness.onRound(replies, !stalled && this.#wantsToLead);
    this.#hasDelayedRequests = false;
    if (isQuiet) this.fitness.onQuietRound(nowMs);
    else this.#deliverRound(replies, stalled, nowMs);
    this.#lastRoundMs = nowMs;
    this.#parts.balancer.onHeartbeatRound(isQuiet);
    this.router.onHeartbeatRound();
    this.#parts.waves.onHeartbeatRound(this.heartbeatDelayMs);
    this.#parts.transactions.onHeartbeatRound();
    if (this.#parts.transactions.large.isActive) this.announceLargeRequest();
    if (!isQuiet) this.#parts.firstCounts.update();
    this.#parts.unlinkedNotes.onHeartbeatRound();
    this.#parts.quotaGuard.onHeartbeatRound();
    if (this.#hasDelayedRequests) this.#options.onDelayed?.();
    this.#parts.sender.onHeartbeatRound();
    this.#parts.receiver.onHeartbeatRound();
    this.#parts.readScheduler.onHeartbeatRound();
    this.exports.onHeartbeatRound();
    this.snapshots.onHeartbeatRound();
    this.#parts.learning.onHeartbeatRound();
    this.#parts.eraser.onHeartbeatRound();
    this.#establish();
    this.#options.control?.onHeartbeatRound();
    this.#options.access?.onHeartbeatRound();
    this.#options.redis?.()?.update();
  }

  /** Whether this node can still serve, but has a fault that makes any other member a better leader. */
  get #shouldHandOver(): boolean {
    return this.#hungFlushMs !== undefined || this.#ports.scrub?.isDamaged === true;
  }

  get #wantsToLead(): boolean {
    const { diskGuard, balancer } = this.#parts;
    return !this.#shouldHandOver && !diskGuard.isLow && !balancer.isLeaving && !this.#isCatchingUp();
  }

  /** Whether nothing but the peers' answers and their own input could concern the replicas in this round. */
  get #isUntroubled(): boolean {
    const { heartbeats, diskGuard, diskSpeed, receiver } = this.#parts;
    const nowMs = this.#ports.clock.monotonicMs();
    const troubled = heartbeats.peersWith((peer) => peer.backlog.isDelayed || judgePeer(peer, nowMs).mustStepDown);
    const hasSoundDisk = !this.#isDiskStalled && !diskGuard.isLow && !diskSpeed.isSlow && !this.#shouldHandOver;
    return troubled.size === 0 && hasSoundDisk && !receiver.isFetching && this.fitness.isLevel;
  }

  #deliverRound(replies: HeartbeatReplies, stalled: boolean, nowMs: number): void {
    const roundSeconds = (nowMs - this.#lastRoundMs) / 1000;
    const byGroup = answersByGroup(replies);
    const { liveness, balancer } = this.#parts;
    const { delayed } = liveness;
    this.fitness.onHeartbeatRound(byGroup, nowMs);
    for (const [group, replica] of this.replicas) {
      if (replica.leader === 0) this.#options.measures.leaderless.add(roundSeconds);
      let answers = byGroup.get(group) ?? new Map<NodeId, Uint8Array>();
      if (delayed.size > 0 && replica.leader === this.self)
        this.#hasDelayedRequests ||= !liveness.hasPromptMajority(replica.members, answers);
      const unwanted = balancer.unwantedLeaderOf(replica, nowMs);
      // Only Sequence Paxos can object to a leader. The other protocols replace one that seems silent.
      if (unwanted !== undefined && replica.protocol.name !== METADATA_PROTOCOL)
        answers = new Map([...answers].filter(([member]) => member !== unwanted));
      // An elected replica that needs a snapshot would block its group until it has one, so it lets another member
      // start an election.
      const isUnfit = (stalled && !this.#leadsReadOnly(replica)) || this.#parts.receiver.isAwaited(group);
      replica.onHeartbeatRound(answers, isUnfit, nowMs, delayed, unwanted);
    }
  }

  /** @internal */
  announceLargeRequest(): void {
    this.#parts.liveness.announceLargeRequest();
  }

  /**
   * Whether the replica is a sole member whose WAL waits for disk space. No other node can take over, so it keeps
   * serving reads.
   */
  #leadsReadOnly(replica: Pick<GroupReplica, 'hosts' | 'leader'>): boolean {
    return this.#walWaitsForSpace && replica.hosts.length === 1 && replica.leader === this.self;
  }

  /** Returns the duration of a read if it is long enough to count as a stall. */
  #ifStalled(readMs = 0): number | undefined {
    const { stalledCommitRoundsMax, heartbeatRoundMs } = this.#options.settings.timings;
    return readMs > stalledCommitRoundsMax * heartbeatRoundMs ? readMs : undefined;
  }

  /**
   * How long a stalled flush has lasted, if there is one. A node whose flush is stalled can still serve for a while, so
   * it leads until another can. The disk guard handles waits for space.
   */
  get #hungFlushMs(): number | undefined {
    return this.#ports.logStorage.isFull || this.#parts.diskGuard.isLow ? undefined : this.#parts.flusher.hungMs;
  }

  /** Whether this node, as a leader, would have to catch up before it could serve. */
  #isCatchingUp(): boolean {
    if (!this.#parts.learning.isEmpty || this.#parts.receiver.isFetching) return true;
    return [...this.replicas.values()].some(({ applied }) => applied?.isBehind === true);
  }

  #onEvent(group: GroupId, event: ReplicaEvent): void {
    const { measures } = this.#options;
    switch (event.type) {
      case 'applied':
        this.#parts.flusher.onApplied(group);
        this.watches.onApplied(group);
        this.exports.onApplied(group);
        this.snapshots.pins.onApplied(group);
        if (group === METADATA_GROUP) this.#parts.layouts.onMetadataApplied();
        return;
      case 'leading':
        this.#eventLog.tell(group, event);
        this.#options.onElected?.(group, event.term.number, this.#eventLog.reasonToLead(group));
        if (group === METADATA_GROUP) this.#parts.layouts.onLeadingMetadata();
        this.#establish();
        return;
      case 'heartbeat-changed':
        this.#parts.liveness.broadcast(group);
        return;
      case 'standing':
        measures.elections[this.#eventLog.onStanding(group)].add(1);
        return;
      case 'leader-changed':
        this.#parts.balancer.onLeaderChanged(group, event.term, event.former);
        measures.leaderChanges.add(1);
        break;
      case 'leader-transferred':
        this.#parts.balancer.onTransferred(group);
        measures.leaderTransfers.add(1);
        break;
      case 'asked-to-lead':
        this.#parts.balancer.onAskedToLead(group, event.from);
        break;
      case 'quorum-lost':
      case 'stepped-down':
      case 'implausible':
      case 'learner-waits':
      case 'reconfigured':
        break;
      case 'bad-message':
        this.#parts.dispatcher.onBadFrame(event.from, event.reason);
        return;
      case 'other-log':
        // A diverged follower stops the node, which must not happen in the middle of a turn.
        if (event.follows) this.#ports.clock.defer(() => this.#options.onOtherLog(group, event.from));
        else this.#eventLog.tell(group, event);
        return;
      case 'learner-done':
        this.#parts.learning.delete(group);
        this.#eventLog.tell(group, event);
        // The entries that the replica received in this step are not durable yet.
        this.#ports.clock.defer(() => this.#loop.whenCommitted(() => this.#options.onLearnt([group])));
        return;
      case 'retention-exceeded':
        measures.retentionExceeded.add(1);
        break;
      case 'snapshot-needed':
        // A transfer that cannot be written would only pin the sender's tables and logs. The leader offers it again.
        if (this.#ports.logStorage.isFull) return;
        if (this.#parts.receiver.fetch(group, event.from, event.atLeast)) this.#eventLog.tell(group, event);
        return;
    }
    this.#eventLog.tell(group, event);
  }
}
