/**
 * What a member of a cluster hosts: its replicas of groups and what they share. Connects the parts, which own their state; the
 * data path through them is in docs/architecture.md.
 *
 * State: the cached layout and the replicas it asks for. Invariants: the layout's epoch only grows; a replica is opened once
 * the layout that asks for it is on disk, and what an earlier replica of its group wrote is, too.
 */
import type {
  Address,
  CheckInState,
  Clock,
  GroupId,
  GroupLayout,
  Layout,
  Logger,
  NodeId,
  NodeLayout,
  PeerTransport,
  Random,
  Settings,
} from '@kvorum/common';
import { clusterVersionOf, DecodeError, formatAddress, isSameAddress, METADATA_GROUP, nodeName } from '@kvorum/common';
import { majorityOf } from '@kvorum/consensus';
import { GroupNews } from './group-news.ts';
import { mark } from './marks.ts';
import { groupsOf, moveNode, replaceNode } from './membership/formation.ts';
import { answersByGroup, Heartbeats } from './membership/heartbeats.ts';
import { whyNoLearner } from './membership/lost-data.ts';
import type { CommitCount, PeerCommits } from './membership/peer-commits.ts';
import { PreferredLeaders } from './membership/preferred-leaders.ts';
import { reconcile } from './membership/reconcile.ts';
import { isLayoutChange, layoutChange, storedLayout } from './membership/replicated-layout.ts';
import type { NodeLoop } from './node-loop.ts';
import type { NodeMeasures } from './node-measures.ts';
import type { PeerMessage } from './peer-protocol.ts';
import { decodePeerFrame, SNAPSHOT_WINDOW } from './peer-protocol.ts';
import { Flusher } from './replication/flusher.ts';
import { GroupReplica } from './replication/group-replica.ts';
import type { ProtocolTable, ReplicaEvent } from './replication/replication-protocol.ts';
import { unknownProtocol, UnknownProtocol } from './replication/replication-protocol.ts';
import { SnapshotReceiver } from './replication/snapshot-receiver.ts';
import { SnapshotSender } from './replication/snapshot-sender.ts';
import { Exports } from './requests/exports.ts';
import { Router } from './requests/router.ts';
import type { StateMachineFactory } from './state/state-machine.ts';
import type { AppliedStateStorage, ReplicatedLogStorage } from './storage/storage-ports.ts';
import { whyTooOld } from './versions/cluster-version.ts';

export interface HostPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly transport: PeerTransport;
  readonly logStorage: ReplicatedLogStorage;
  readonly stateStorage: AppliedStateStorage;
}

export interface HostOptions {
  readonly self: NodeId;
  /** How often the node was started; tells the transfers of this run from earlier ones. */
  readonly incarnation: number;
  readonly instance: string;
  /** Where this node listens now; the layout may not say so yet. */
  readonly address: Address;
  readonly layout: Layout;
  readonly settings: Settings;
  readonly protocols: ProtocolTable;
  readonly createMachine: StateMachineFactory;
  readonly measures: NodeMeasures;
  /** A newer layout was learnt: to be written down. `done` is called once it is. */
  readonly onLayout: (layout: Layout, done: () => void) => void;
  readonly peerCommits: PeerCommits;
  /** Groups of which it may have forgotten something that others count on. */
  readonly learning: readonly GroupId[];
  /** It has all of the group again, on disk. */
  readonly onLearnt: (group: GroupId) => void;
  /** A peer knows another process with this node's id. */
  readonly onDuplicate: (evidence: string) => void;
  /** Nobody answers: the cluster may have another node in the place of this one. */
  readonly onAlone: () => void;
  /** What this node has of the group is not what its leader has, though both were decided. */
  readonly onOtherLog: (group: GroupId, leader: NodeId) => void;
  /** Another node has heard of more commits than there are: this node has forgotten something. */
  readonly onForgotten: (witness: NodeId, count: number) => void;
}

type HeartbeatReply = Extract<PeerMessage, { type: 'heartbeat-reply' }>;
type HeartbeatAnswers = Parameters<typeof answersByGroup>[0];

/** Of all incarnations together, how many transfers one may number. */
const TRANSFERS_PER_INCARNATION = 2 ** 20;
/** An epoch so far above the present one is damage, or comes from a program that is none of ours. */
const EPOCH_LEAP_MAX = 2 ** 32;

export class HostedGroups {
  readonly self: NodeId;
  readonly router: Router;
  readonly exports: Exports;
  readonly #ports: HostPorts;
  readonly #options: HostOptions;
  readonly #loop: NodeLoop;
  readonly #replicas = new Map<GroupId, GroupReplica>();
  readonly #heartbeats: Heartbeats;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  readonly #flusher: Flusher;
  readonly #news: GroupNews;
  readonly #preferredLeaders: PreferredLeaders;
  #layout: Layout;
  #badFrames = 0;
  #lastHeartbeat = 0;
  /** The peers that answered the last heartbeat round. */
  #answers: HeartbeatAnswers = new Map();
  /** What heartbeats say of this node, as of its last round. */
  #reaches: readonly NodeId[] = [];
  /** Those that it shares a group with. */
  #partners: readonly NodeId[] = [];
  /** To be called when a round ends and this node leads nothing that others could take over. */
  #onHandedOver: (() => void) | undefined;
  #isDiskStalled = false;
  #lastRoundMs: number;
  /** Heartbeat rounds that nobody has answered. */
  #roundsAlone = 0;
  /** Groups in which nobody may count on this node yet. */
  readonly #learning: Set<GroupId>;
  #stopped = false;

  /** Reads the groups' logs and states; throws CorruptRecord, UnknownFormat or UnknownProtocol when one cannot be used. */
  constructor(ports: HostPorts, loop: NodeLoop, options: HostOptions) {
    const { self, layout, settings, incarnation } = options;
    this.self = self;
    this.#ports = ports;
    this.#options = options;
    this.#loop = loop;
    this.#layout = layout;
    this.#lastRoundMs = ports.clock.monotonicMs();
    this.#learning = new Set(options.learning);
    this.#news = new GroupNews(ports.logger, this);
    this.#preferredLeaders = new PreferredLeaders(self, settings.timings);
    const shared = {
      send: (to: NodeId, message: PeerMessage) => loop.send(to, message),
      incarnationOf: (node: NodeId) => this.#heartbeats.incarnationOf(node),
      isAlive: (node: NodeId) => !this.suspects(node),
    };
    this.#heartbeats = new Heartbeats(
      ports.clock,
      ports.logger,
      [],
      {
        send: shared.send,
        onHeartbeatRound: (answers) => this.#onHeartbeatRound(answers),
        onRoundTrip: (ms) => options.measures.heartbeatRoundTrip.observe(ms / 1000),
        onSuspected: () => options.measures.suspicions.add(1),
      },
      settings.timings,
    );
    this.router = new Router({
      clock: ports.clock,
      ...shared,
      self,
      incarnation,
      settings,
      protocols: options.protocols,
      layout: () => this.#layout,
      replica: (group) => this.#replicas.get(group),
      isLayoutChange: (request) => isLayoutChange(request, this.#layout.clusterId),
      onForward: (reason, to) => {
        options.measures.forwards[reason].add(1);
        this.#heartbeats.need(to);
      },
      onRedirect: (reason) => options.measures.redirects[reason].add(1),
    });
    const host = {
      ...shared,
      applied: (group: GroupId) => this.#replicas.get(group)?.applied,
      othersOf: (group: GroupId) => this.#replicas.get(group)?.members.filter((member) => member !== self) ?? [],
      onInstalled: (group: GroupId) => this.#replicas.get(group)?.input({ type: 'snapshot-installed' }),
    };
    this.#sender = new SnapshotSender(ports.stateStorage, host, settings, options.measures.metrics);
    this.#receiver = new SnapshotReceiver(
      ports,
      host,
      incarnation * TRANSFERS_PER_INCARNATION,
      settings,
      options.measures.metrics,
    );
    const flusherHost = {
      replicas: this.#replicas,
      retainFrom: (group: GroupId) => this.#sender.retainFrom(group),
    };
    this.#flusher = new Flusher(
      ports.clock,
      ports.stateStorage,
      flusherHost,
      settings,
      options.measures.checkpointDuration,
    );
    this.exports = new Exports(
      ports.stateStorage,
      ports.clock,
      {
        read: (request, waiter) => this.router.submit(request, false, waiter),
        flush: (done) => this.#flusher.flushAll(done),
        applied: host.applied,
      },
      settings,
    );
    this.#openMissing();
  }

  get layout(): Layout {
    return this.#layout;
  }

  get replicas(): ReadonlyMap<GroupId, GroupReplica> {
    return this.#replicas;
  }

  get heartbeatDelayMs(): number {
    return this.#heartbeats.delayMs;
  }

  /** Peer frames and messages in them that did not decode. */
  get badFrames(): number {
    return this.#badFrames;
  }

  /** Whether the layout has this node. */
  get isNamed(): boolean {
    return this.#layout.nodes.some(({ id }) => id === this.self);
  }

  /** Whether every group it is a member of can be served, as far as this node sees. */
  get healthy(): boolean {
    return this.isNamed && [...this.#replicas.values()].every((replica) => replica.healthy);
  }

  /** The disk is full, or has not finished a commit for so long that others lead in place of this node. */
  get isDiskStalled(): boolean {
    return this.#isDiskStalled;
  }

  suspects(node: NodeId): boolean {
    return this.#heartbeats.suspects.has(node);
  }

  start(): void {
    const { clusterId, nodes, groups } = this.#layout;
    this.#connect(this.#layout);
    this.#ports.logger.info(
      `cluster ${clusterId} is formed: ${nodes.length} nodes, ${groups.length - 1} partitions; this is ${nodeName(this.self)}`,
    );
    this.#heartbeats.start(this.#ports.random);
  }

  stop(): void {
    this.#stopped = true;
    this.#heartbeats.stop();
    this.#flusher.stop();
    this.#sender.close();
    this.#receiver.close();
    this.exports.close();
  }

  /** Stops for good, and leaves the ports to another one. */
  close(): void {
    this.stop();
    this.router.close();
    for (const replica of this.#replicas.values()) replica.close();
    this.#replicas.clear();
  }

  /** Before this node stops: has others take over what it leads. Calls back at the end of a round in which nothing is left to do. */
  handOver(done: () => void): void {
    const isAlone = [...this.#replicas.values()].every(({ members }) => members.length === 1);
    if (isAlone) return done();
    this.#preferredLeaders.leave();
    this.#reaches = [];
    this.#onHandedOver = done;
    this.#moveLeaders();
  }

  /** A turn ends: what happened to groups in it is told. */
  endTurn(): void {
    this.#news.flush();
  }

  /** Calls back once everything applied so far is on disk. */
  flush(done: () => void): void {
    this.#flusher.flushAll(done);
  }

  // ---- what is hosted ----

  /** Opens the replicas that the layout asks for and that are not there. */
  #openMissing(): void {
    if (this.#stopped) return;
    for (const group of reconcile(this.#hosted(), this.#layout, this.self).open) this.#open(group);
  }

  /** Nothing of an earlier replica reaches the disk once the next one has read it. */
  #openWhenWritten(): void {
    if (reconcile(this.#hosted(), this.#layout, this.self).open.length === 0) return;
    // An empty commit is done after all that were asked for before it: flushes, and the ends of transfers.
    this.#loop.whenCommitted(() => this.#ports.stateStorage.commit([], () => this.#openMissing()));
  }

  #hosted(): { id: GroupId; members: readonly NodeId[] }[] {
    return [...this.#replicas.values()].map(({ group, members }) => ({ id: group, members }));
  }

  #open(layout: GroupLayout): void {
    const { settings, protocols, incarnation, createMachine, measures } = this.#options;
    const { logStorage, stateStorage, clock } = this.#ports;
    const protocol = protocols.get(layout.protocol);
    if (protocol === undefined) throw new UnknownProtocol(layout, protocols.keys());
    const { self } = this;
    const { id: group, members } = layout;
    const isLearner = this.#learning.has(group);
    const own = { group, self, members, incarnation, isLearner, clock };
    const seat = { ...own, settings, metrics: measures.metrics, logStorage, stateStorage, createMachine };
    const replica = new GroupReplica(protocol, seat, {
      wake: (id) => this.#loop.wake(id),
      onEvent: (id, event) => this.#onEvent(id, event),
    });
    this.#replicas.set(group, replica);
    this.#preferredLeaders.onOpened(replica, clock.monotonicMs());
  }

  #close(group: GroupId): void {
    this.#replicas.get(group)?.close();
    this.#replicas.delete(group);
    this.#sender.forget(group);
    this.#receiver.forget(group);
    this.#news.forget(group);
  }

  #connect(layout: Layout): void {
    const { peers, partners } = reconcile(this.#hosted(), layout, this.self);
    const others = peers.map(({ id }) => id).filter((id) => !partners.includes(id));
    this.#partners = partners;
    // Each node begins behind itself, so that not all ask the same one.
    const distant = [...others.filter((id) => id > this.self), ...others.filter((id) => id < this.self)];
    this.#heartbeats.setPeers(partners, distant);
    this.#ports.transport.setPeers(this.self, layout.clusterId, peers, {
      onFrame: (from, frame) => this.#onFrame(from, frame),
      onLinked: (peer) => this.#heartbeats.onLinked(peer),
      onEnded: (peer) => this.#heartbeats.onEnded(peer),
      onDuplicate: (peer, evidence) => this.#options.onDuplicate(`${nodeName(peer)} reports that ${evidence}`),
    });
  }

  /** Takes over a newer layout: addresses, peers and replicas change with it. */
  adoptLayout(layout: Layout): void {
    if (layout.epoch <= this.#layout.epoch || layout.clusterId !== this.#layout.clusterId) return;
    const problem = this.#whyNot(layout);
    if (problem !== undefined) {
      this.#ports.logger.error(`a layout of epoch ${layout.epoch} is not taken over: ${problem}`, {
        event: 'layout.refused',
      });
      return;
    }
    const { close } = reconcile(this.#hosted(), layout, this.self);
    this.#layout = layout;
    for (const group of close) this.#close(group);
    this.#connect(layout);
    this.#ports.logger.info(`the layout has epoch ${layout.epoch} now`);
    this.#options.onLayout(layout, () => this.#openWhenWritten());
  }

  #whyNot(layout: Layout): string | undefined {
    if (layout.epoch > this.#layout.epoch + EPOCH_LEAP_MAX) return 'its epoch is far above all that can be';
    if (clusterVersionOf(layout) < clusterVersionOf(this.#layout)) return 'it lowers the cluster version';
    const tooOld = whyTooOld(clusterVersionOf(layout));
    if (tooOld !== undefined) return tooOld;
    const { protocols } = this.#options;
    const own = groupsOf(layout, this.self);
    const foreign = unknownProtocol(layout, this.self, protocols);
    if (foreign !== undefined) return foreign.message;
    // What one protocol has on disk the other cannot read.
    const changed = own.find(({ id, protocol }) => (this.#replicas.get(id)?.protocol.name ?? protocol) !== protocol);
    return changed && `group ${changed.id} is to change its protocol to ${changed.protocol}, which no group can`;
  }

  // ---- peers ----

  #onFrame(from: NodeId, frame: Uint8Array): void {
    if (this.#stopped) return;
    let messages;
    try {
      messages = decodePeerFrame(frame, this.#heartbeats.answerOf(from)?.groups);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#onBadFrame(from, error.message);
      return;
    }
    // A question stands once in a frame. What is asked a million times over is answered once.
    let asked: Set<string> | undefined;
    for (const message of messages) {
      const question = questionOf(message);
      if (question !== undefined) {
        asked ??= new Set();
        if (asked.has(question)) continue;
        asked.add(question);
      }
      this.#onMessage(from, message);
      // It may have told this node that it has forgotten something.
      if (this.#stopped) return;
    }
  }

  #onBadFrame(from: NodeId, reason: string): void {
    this.#badFrames += 1;
    this.#options.measures.badFrames.add(1);
    const peer = nodeName(from);
    this.#ports.logger.warn(`a frame of ${peer} does not decode and is dropped: ${reason}`, {
      event: 'peer.bad-frame',
      peer,
    });
  }

  #onMessage(from: NodeId, message: PeerMessage): void {
    switch (message.type) {
      case 'heartbeat-request':
        this.#loop.send(from, this.#heartbeatReply(from, message.round));
        return;
      case 'heartbeat-reply':
        this.#heartbeats.onReply(from, message);
        if (message.round === 0) {
          for (const { group, body } of message.groups) {
            this.#replicas.get(group)?.input({ type: 'heartbeat-news', from, body });
          }
        }
        if (message.epoch > this.#layout.epoch) this.#loop.send(from, { type: 'layout-request' });
        return;
      case 'commits':
        this.#options.peerCommits.note(from, message.own);
        if (message.yours.count > this.#options.peerCommits.own(this.#ports.logStorage.commitCount).count)
          this.#onMoreCommits(from, message.yours);
        return;
      case 'replica':
        this.#replicas.get(message.group)?.input({ type: 'message', from, body: message.body });
        return;
      case 'forward':
        this.router.onForward(from, message);
        return;
      case 'forwarded':
        this.router.onForwarded(from, message);
        return;
      case 'layout-request':
        this.#loop.send(from, { type: 'layout', layout: this.#layout });
        return;
      case 'layout':
        this.adoptLayout(message.layout);
        return;
      case 'snapshot-request':
        this.#sender.onRequest(from, message);
        return;
      case 'snapshot-retain':
        this.#sender.onRetain(from, message);
        return;
      case 'snapshot-part':
        this.#receiver.onPart(from, message);
        return;
      case 'snapshot-lost':
        this.#receiver.onLost(from, message);
        return;
    }
  }

  #onMoreCommits(from: NodeId, yours: CommitCount): void {
    if (this.#options.peerCommits.isOwn(yours)) {
      this.#options.onForgotten(from, yours.count);
      return;
    }
    const peer = nodeName(from);
    this.#ports.logger.warn(
      `${peer} says that this node had ${yours.count} commits, which it never said; that is ignored`,
      {
        event: 'peer.implausible',
        peer,
      },
    );
  }

  #heartbeatReply(to: NodeId, round: number): PeerMessage {
    const shared: GroupReplica[] = [];
    for (const replica of this.#replicas.values()) if (replica.members.includes(to)) shared.push(replica);
    return this.#heartbeat(round, shared);
  }

  #onHeartbeatRound(answers: HeartbeatAnswers): void {
    this.#options.peerCommits.save();
    const byGroup = answersByGroup(answers);
    const stalled = this.#loop.onHeartbeatRound();
    this.#isDiskStalled = stalled;
    this.#news.onHeartbeatRound(this.#loop.hungCommitMs);
    this.#answers = answers;
    // Nobody gives a group to a node that reaches nobody, nor any other node's place away.
    const isUnable = stalled || this.#preferredLeaders.isLeaving || this.#isCatchingUp();
    const reached = [this.self, ...this.#partners.filter((node) => answers.has(node))];
    this.#reaches = isUnable || answers.size === 0 ? [] : reached;
    const nowMs = this.#ports.clock.monotonicMs();
    const roundSeconds = (nowMs - this.#lastRoundMs) / 1000;
    this.#lastRoundMs = nowMs;
    const unable = [...answers].flatMap(([node, { reaches }]) => (reaches.length === 0 ? [node] : []));
    this.#preferredLeaders.onRound([...this.#heartbeats.suspects, ...unable], nowMs);
    this.#roundsAlone = answers.size > 0 || this.#layout.nodes.length === 1 ? 0 : this.#roundsAlone + 1;
    if (this.#roundsAlone === this.#options.settings.timings.aloneRoundsMax) this.#options.onAlone();
    for (const [group, replica] of this.#replicas) {
      if (replica.leader === 0) this.#options.measures.leaderless.add(roundSeconds);
      replica.input({ type: 'heartbeat-round', answers: byGroup.get(group) ?? new Map(), stalled });
    }
    if (!this.#moveLeaders()) {
      this.#onHandedOver?.();
      this.#onHandedOver = undefined;
    }
    this.router.onHeartbeatRound();
    this.#sender.onHeartbeatRound();
    this.#receiver.onHeartbeatRound();
    this.exports.onHeartbeatRound();
  }

  /** It would answer only once it has what others have. */
  #isCatchingUp(): boolean {
    const replicas = [...this.#replicas.values()];
    return (
      this.#learning.size > 0 || this.#receiver.isFetching || replicas.some(({ applied }) => applied?.isBehind === true)
    );
  }

  /** Asks others to take over the groups that they should lead; returns whether any group is on its way to another leader. */
  #moveLeaders(): boolean {
    const nowMs = this.#ports.clock.monotonicMs();
    let isMoving = false;
    for (const replica of this.#replicas.values()) {
      const to = this.#preferredLeaders.successorOf(replica, this.#answers, nowMs);
      if (to !== undefined) replica.input({ type: 'transfer-leader', to });
      // Who was asked may not have taken over yet, nor this node have come to lead what it was about to.
      const isBetween = replica.term.node === this.self && !replica.serves && replica.leader !== 0;
      isMoving ||= to !== undefined || isBetween;
    }
    return isMoving;
  }

  /** An election need not wait for the next round to learn what changed. */
  #spreadNews(group: GroupId): void {
    const replica = this.#replicas.get(group);
    if (replica === undefined) return;
    for (const member of replica.members) {
      if (member !== this.self) this.#loop.send(member, this.#heartbeat(0, [replica]));
    }
  }

  #heartbeat(round: number, replicas: readonly GroupReplica[]): HeartbeatReply {
    this.#lastHeartbeat += 1;
    const groups: HeartbeatReply['groups'][number][] = [];
    for (const replica of replicas) {
      const body = replica.heartbeat();
      if (body !== undefined) groups.push({ group: replica.group, body });
    }
    const { incarnation } = this.#options;
    const number = this.#lastHeartbeat;
    const { epoch } = this.#layout;
    return { type: 'heartbeat-reply', round, incarnation, number, epoch, reaches: this.#reaches, groups };
  }

  // ---- groups ----

  #onEvent(group: GroupId, event: ReplicaEvent): void {
    switch (event.type) {
      case 'leading':
        this.#news.tell(group, event);
        if (group === METADATA_GROUP) this.#onLeadingMetadata();
        return;
      case 'heartbeat-changed':
        this.#spreadNews(group);
        return;
      case 'standing':
        this.#options.measures.elections[this.#news.onStanding(group)].add(1);
        return;
      case 'leader-changed':
        this.#preferredLeaders.onLeaderChanged(group, event.term, event.former, this.#ports.clock.monotonicMs());
        this.#options.measures.leaderChanges.add(1);
        this.#news.tell(group, event);
        return;
      case 'leader-transferred':
        this.#preferredLeaders.onTransferred(group, this.#ports.clock.monotonicMs());
        this.#options.measures.leaderTransfers.add(1);
        this.#news.tell(group, event);
        return;
      case 'asked-to-lead': {
        const replica = this.#replicas.get(group);
        if (replica !== undefined) this.#preferredLeaders.onAsked(replica, event.from, this.#ports.clock.monotonicMs());
        this.#news.tell(group, event);
        return;
      }
      case 'quorum-lost':
      case 'stepped-down':
      case 'implausible':
        this.#news.tell(group, event);
        return;
      case 'bad-message':
        this.#onBadFrame(event.from, event.reason);
        return;
      case 'learner-waits':
        this.#news.tell(group, event);
        return;
      case 'other-log':
        if (!event.follows) this.#news.tell(group, event);
        // The turn comes to its end first.
        else this.#ports.clock.defer(() => this.#options.onOtherLog(group, event.from));
        return;
      case 'learner-done':
        this.#learning.delete(group);
        this.#news.tell(group, event);
        // What the replica has learnt in this step is not written yet.
        this.#ports.clock.defer(() => this.#loop.whenCommitted(() => this.#options.onLearnt(group)));
        return;
      case 'retention-exceeded':
        this.#options.measures.retentionExceeded.add(1);
        this.#news.tell(group, event);
        return;
      case 'applied':
        this.#onApplied(group);
        return;
      case 'snapshot-needed':
        if (!this.#receiver.fetch(group, event.from, event.atLeast)) return;
        this.#news.tell(group, event);
        return;
    }
  }

  #onLeadingMetadata(): void {
    // Puts the layout of the formation into the replicated state, once.
    if (this.#storedLayout() === undefined) this.#propose(this.#layout, undefined);
    // Nobody else may be there to tell the layout where this node listens.
    this.noteAddress(this.#options.instance, this.#options.address);
  }

  #onApplied(group: GroupId): void {
    this.#flusher.onApplied(group);
    if (group !== METADATA_GROUP) return;
    const layout = this.#storedLayout();
    if (layout !== undefined) this.adoptLayout(layout);
  }

  // ---- the replicated layout ----

  #storedLayout(): Layout | undefined {
    return storedLayout(this.#replicas.get(METADATA_GROUP)?.applied);
  }

  /** A node of the cluster may listen somewhere else than the layout says. */
  noteAddress(instance: string, address: Address): void {
    const node = this.#layout.nodes.find((entry) => entry.instance === instance);
    const moved = node && moveNode(this.#layout, node.id, address);
    if (node === undefined || moved === undefined) return;
    // The request may come from a copy of the node. The transport decides which process is the node.
    const holder = node.id === this.self ? this.#options.address : this.#ports.transport.linkedAddressOf?.(node.id);
    if (holder !== undefined && !isSameAddress(holder, address)) return;
    mark('layout-moved');
    this.#ports.logger.info(`${nodeName(node.id)} listens at ${formatAddress(address)} now`);
    // At once for this node's own connections; for the others through the metadata group.
    this.#connect(moved);
    this.proposeLayout(moved);
  }

  /** Has another node take the place of one whose data are lost; returns what to tell it if that cannot be. */
  replaceNode(lost: NodeId, next: Omit<NodeLayout, 'id'>): CheckInState | undefined {
    const [layout, name] = [this.#layout, nodeName(lost)];
    if (!layout.nodes.some(({ id }) => id === lost)) {
      const present = layout.nodes.map(({ id }) => nodeName(id)).join(', ');
      return { type: 'rejected', reason: `cluster ${layout.clusterId} has no node ${name}; it has ${present}` };
    }
    const never = whyNoLearner(layout, lost, this.#options.protocols);
    if (never !== undefined)
      return { type: 'rejected', reason: `no other node can take the place of ${name}: ${never}` };
    for (const member of groupsOf(layout, lost).flatMap(({ members }) => members)) this.#heartbeats.need(member);
    // Who stands still for a moment is not lost.
    const { lostAfterMs } = this.#options.settings.timings;
    if (this.#heartbeats.missedForMs(lost) < lostAfterMs) {
      const reason = `${name}, which it is to replace, was there a moment ago: only one that is gone for ${lostAfterMs / 1000} s is lost`;
      return { type: 'not-yet', reason };
    }
    const unable = this.#whoCannotTeach(lost);
    if (unable !== undefined) {
      const whom = unable.map(nodeName).join(', ');
      const reason = `most of those that have data of ${name} must be there and have caught up themselves, and it waits for ${whom}; if their data are lost as well, restore a backup into a new cluster`;
      return { type: 'not-yet', reason };
    }
    const replaced = replaceNode(layout, lost, next);
    if (replaced !== undefined) this.proposeLayout(replaced);
    return undefined;
  }

  /** Members of a group of the lost node that are gone or learn themselves, if they are too many; undefined if they are in no group. */
  #whoCannotTeach(lost: NodeId): readonly NodeId[] | undefined {
    const isAble = (node: NodeId): boolean =>
      node === this.self ? this.#learning.size === 0 : (this.#answers.get(node)?.reaches ?? []).length > 0;
    for (const { members } of groupsOf(this.#layout, lost)) {
      const unable = members.filter((member) => member !== lost && !isAble(member));
      if (members.length - 1 - unable.length < majorityOf(members.length)) return unable;
    }
    return undefined;
  }

  /** Has the layout replaced by this one, whose epoch is the next, unless another change comes first. */
  proposeLayout(next: Layout): void {
    this.#propose(next, this.#layout);
  }

  #propose(next: Layout, current: Layout | undefined): void {
    // Whoever needs the change asks again until it is made.
    this.router.submitInternal(layoutChange(next, current), { reply: () => undefined });
  }
}

/** What a message asks for, if its answer may be much longer than itself. */
function questionOf(message: PeerMessage): string | undefined {
  switch (message.type) {
    case 'heartbeat-request':
    case 'layout-request':
      return message.type;
    case 'snapshot-request':
      return `${message.type} ${message.group} ${message.part % SNAPSHOT_WINDOW}`;
    default:
      return undefined;
  }
}
