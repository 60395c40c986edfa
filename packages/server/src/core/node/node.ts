/**
 * A node: the deterministic core between the ports. It runs unchanged in production and in simulation.
 *
 * This file holds the lifecycle and wires the components, which own their state.
 *
 * Invariants: the node serves a layout only after persisting it; after `stop` it calls no port.
 */
import type { Address, Connection, Credential, GroupId, Layout, NodeId, Settings } from '@kvorum/common';
import { checkSettings, defaultSettings, formatAddress, MetricsRegistry } from '@kvorum/common';
import type { HistoryLimits, KeyScope, NodeStatus, QuotaStatus } from '@kvorum/common/internal';
import { dataGroups, describeDamage } from '@kvorum/common/internal';
import type { Term } from '@kvorum/consensus';
import { AccessControl } from './access/access-control.ts';
import { ControlPlane } from '../cluster/changes/control-plane.ts';
import { DirectReads } from './direct-reads.ts';
import { HostedGroups } from './member/hosted-groups.ts';
import { AddressClaim, describeDuplicate } from './lifecycle/address-claim.ts';
import { Bootstrap } from './lifecycle/bootstrap.ts';
import { ForeignCallers } from './lifecycle/foreign-callers.ts';
import { Joiner, protocolMismatch } from './lifecycle/join.ts';
import { LocalNode } from './lifecycle/local-node.ts';
import type { NodeState } from './lifecycle/node-state.ts';
import { Recovery } from './lifecycle/recovery.ts';
import { SeedName } from './lifecycle/seed-name.ts';
import { layoutRecord } from '../cluster/membership/identity.ts';
import { NodeLoop } from './member/node-loop.ts';
import { NodeMeasures } from './member/node-measures.ts';
import type { NodeCoreOptions, NodePorts } from './node-options.ts';
import { PeerCommits } from '../cluster/peers/peer-commits.ts';
import type { DirectoryHost, OwnRedisPort } from '../cluster/redis-directory.ts';
import { RedisDirectory } from '../cluster/redis-directory.ts';
import type { AppliedState, LogView } from '../replication/replication-protocol.ts';
import { UnknownProtocol, withBasicOperations } from '../replication/replication-protocol.ts';
import type { Refused } from '../messages/replies.ts';
import { RequestDispatcher } from './request-dispatch.ts';
import type { ClientLink } from '../requests/client-endpoint.ts';
import { ClientEndpoint } from '../requests/client-endpoint.ts';
import { KeyValueMachine } from '../state/key-value-machine.ts';
import { RecordCache } from '../state/key-value/record-cache.ts';
import { nodeStatus } from './status.ts';
import { describeUncredited } from './uncredited-warning.ts';
import { NEWEST_VERSION, PREVIOUS_VERSION, versionOf } from '../layout/cluster-version.ts';

/** A read-only view of a replica. */
export interface GroupView {
  readonly serves: boolean;
  readonly leader: NodeId;
  readonly term: Term;
  /** Undefined for a protocol without a log. */
  readonly log: LogView | undefined;
  /** @internal */
  readonly applied?: Pick<AppliedState, 'query'> | undefined;
}

export class NodeCore {
  readonly #ports: NodePorts;
  readonly #options: NodeCoreOptions;
  readonly #settings: Settings;
  readonly #measures: NodeMeasures;
  readonly #peerCommits: PeerCommits;
  readonly #local: LocalNode;
  readonly #loop: NodeLoop;
  readonly #claim: AddressClaim;
  readonly #joiner: Joiner;
  readonly #foreignCallers: ForeignCallers;
  readonly #bootstrap: Bootstrap;
  readonly #seedName: SeedName | undefined;
  readonly #recovery: Recovery;
  readonly #control: ControlPlane;
  readonly #access: AccessControl;
  readonly #requests: RequestDispatcher;
  readonly #endpoint: ClientEndpoint;
  #redis: RedisDirectory | undefined;
  #isStopAnnounced = false;

  /**
   * Reads the node records. Throws CorruptRecord or UnknownFormat for unusable records, and InvalidSettings,
   * UnknownProtocol or OtherProtocol for unusable options. A data directory that is enforced makes options without
   * `security` invalid.
   */
  constructor(ports: NodePorts, options: NodeCoreOptions) {
    const { settings = defaultSettings, protocol, protocols } = options;
    checkSettings(settings);
    if (protocol !== undefined && !protocols.has(protocol)) {
      throw new UnknownProtocol({ id: 1, protocol }, protocols.keys());
    }
    const { timings, limits } = settings;
    this.#ports = ports;
    this.#options = options;
    this.#settings = settings;
    this.#measures = new NodeMeasures(ports.metrics ?? new MetricsRegistry(), limits);
    this.#peerCommits = new PeerCommits(ports.nodeRecords, ports.random, ports.digest);
    const local = new LocalNode(ports, options);
    this.#local = local;
    const mismatch = local.storedLayout && protocolMismatch(local.storedLayout, local.identity.node, options);
    if (mismatch !== undefined) throw mismatch;

    this.#loop = new NodeLoop({
      clock: ports.clock,
      transport: ports.transport,
      storage: ports.logStorage,
      replica: (group) => local.groups?.replicas.get(group),
      peerCommits: this.#peerCommits,
      hasSingleLeader: () => local.knownLayout?.singleLeader !== undefined,
      endTurn: () => {
        this.#requests.endTurn();
        local.groups?.endTurn();
        this.#endpoint.flush();
      },
      stalledCommitRoundsMax: timings.stalledCommitRoundsMax,
      turnSliceMs: timings.turnSliceMs,
      measures: this.#measures,
    });

    const host = {
      local,
      timings,
      enter: (layout: Layout, node: NodeId, done: () => void) => this.#enter(layout, node, done),
    };
    this.#claim = new AddressClaim(ports, timings, options, (evidence) => this.#onDuplicate(evidence));
    this.#joiner = new Joiner(ports, options, { ...host, onCheckIn: () => this.#redis?.update() });
    this.#foreignCallers = new ForeignCallers(ports);
    this.#bootstrap = new Bootstrap(ports, options, { ...host, joiner: this.#joiner });
    this.#seedName =
      ports.seedName &&
      new SeedName(ports, ports.seedName, options, { ...host, joiner: this.#joiner, bootstrap: this.#bootstrap });
    this.#recovery = new Recovery(ports, protocols, {
      local,
      loop: this.#loop,
      peerCommits: this.#peerCommits,
      startMember: (layout) => this.#startMember(layout),
      abort: (reason) => this.#abort(reason),
    });

    this.#control = new ControlPlane(ports, options, {
      local,
      settings,
      metrics: this.#measures.metrics,
      status: () => this.report(),
      send: (to, message) => this.#loop.send(to, message),
    });
    this.#access = new AccessControl(ports, options.security, {
      local,
      settings,
      metrics: this.#measures.metrics,
      closeWhere: (reasonFor) => this.#endpoint.closeWhere(reasonFor),
      abort: (reason) => this.#abort(reason),
    });
    this.#requests = new RequestDispatcher({
      local,
      access: this.#access,
      transport: ports.transport,
      options,
      joiner: this.#joiner,
      bootstrap: this.#bootstrap,
      control: this.#control,
      status: () => this.report(),
      clients: options.clients,
      scrub: ports.scrub,
    });
    this.#endpoint = new ClientEndpoint(
      (body, responder, link) => this.#requests.dispatch(body, responder, link),
      () => this.#loop.schedule(),
      settings,
      { clock: ports.clock, requests: this.#measures.requests, metrics: this.#measures.metrics },
      () => (local.knownLayout?.groups.length ?? Infinity) - 1,
    );
  }

  get id(): NodeId {
    return this.#local.identity.node;
  }

  get clusterId(): string {
    return this.#local.identity.clusterId;
  }

  /** The node's role in its cluster. */
  get state(): NodeState['type'] {
    return this.#local.role;
  }

  /** Whether the node is in the layout and each of its groups has a leader. */
  get healthy(): boolean {
    return this.#local.groups?.healthy === true;
  }

  /** The size of the cluster; undefined until the node has been a member. */
  get formed(): { readonly nodes: number; readonly partitions: number } | undefined {
    const layout = this.layout ?? this.#local.storedLayout;
    return layout && { nodes: layout.nodes.length, partitions: dataGroups(layout).length };
  }

  get layout(): Layout | undefined {
    return this.#local.groups?.layout;
  }

  /** The layout of a member, or the one that a spare last received; undefined while it needs the raise. @internal */
  get knownLayout(): Layout | undefined {
    return this.#local.awaitedRaise === undefined ? this.#local.knownLayout : undefined;
  }

  /** @internal */
  get quotas(): QuotaStatus[] {
    return this.#local.groups?.components.features.quotas.status ?? [];
  }

  /** Tells the cluster that a gateway of this process works on a large request. See grace-period.ts. @internal */
  announceLargeRequest(): void {
    this.#local.groups?.components.liveness.announceLargeRequest();
  }

  /** Makes this process's Redis port known to the other members. @internal */
  openRedisDirectory(port: OwnRedisPort): RedisDirectory {
    const host: DirectoryHost = {
      clock: this.#ports.clock,
      member: () => this.#local.groups,
      incarnation: () => this.#local.identity.incarnation,
      isStopping: () => this.#isStopAnnounced,
      send: (to, message) => this.#loop.send(to, message),
    };
    this.#redis = new RedisDirectory(host, port);
    return this.#redis;
  }

  /** Whether this member reaches a quorum, or this spare or removed node reaches a member. @internal */
  get reachesCluster(): boolean {
    const { groups, awaitedRaise } = this.#local;
    if (awaitedRaise !== undefined) return false;
    return groups?.isNamed === true ? groups.components.fitness.reachesQuorum : this.#joiner.isAnswered;
  }

  /**
   * The current length of a heartbeat round, which spans the round trip to every peer; 0 unless the node is a member.
   *
   * @internal
   */
  get heartbeatRoundMs(): number {
    return this.#local.groups?.heartbeatDelayMs ?? 0;
  }

  /** The number of client requests in flight. */
  get pendingRequests(): number {
    return this.#endpoint.unanswered;
  }

  /** Whether the node must never serve plaintext again, whatever its flags. */
  get isEnforced(): boolean {
    return this.#access.isEnforced;
  }

  /**
   * Returns the refusal of a credential that may not open a client connection, or read the status and the metrics. It
   * needs no quorum. Denials are logged, with `remote` if it is given.
   */
  authenticate(
    credential: Credential,
    action: 'connect' | 'monitor' | 'http' | 'redis',
    remote?: string,
  ): Refused | undefined {
    return this.#access.authenticate(credential, action, remote);
  }

  /** Whether the credential is a token whose role allows no writes. @internal */
  isReadOnly(credential: Credential): boolean {
    return this.#access.isReadOnly(credential);
  }

  /** @internal */
  tokenOf(credential: Credential): ReturnType<AccessControl['tokenOf']> {
    return this.#access.tokenOf(credential);
  }

  /** A member's address in the layout; undefined while the failure detector suspects the member. @internal */
  addressOf(node: NodeId): Address | undefined {
    if (this.#local.groups?.suspects(node) === true) return undefined;
    return this.#local.knownLayout?.nodes.find(({ id }) => id === node)?.address;
  }

  /** The unsuspected members before this node in the layout. All members come before a spare. @internal */
  get earlierMembers(): Layout['nodes'] {
    const members = this.knownLayout?.nodes ?? [];
    const place = members.findIndex(({ id }) => id === this.#local.groups?.self);
    const earlier = place < 0 ? members : members.slice(0, place);
    return earlier.filter(({ id }) => this.#local.groups?.suspects(id) !== true);
  }

  /** A revision after which the scope has not changed; undefined without a replica that is caught up. @internal */
  revisionOf(group: GroupId, scope: KeyScope): number | undefined {
    const { groups } = this.#local;
    const replica = groups?.replicas.get(group);
    return replica !== undefined && groups?.components.fitness.isCaughtUp(replica) === true
      ? replica.applied.coordination?.keysRevision(replica.applied.revision, scope)
      : undefined;
  }

  /** Whether this node's replica holds entries or intents that it has not applied yet. @internal */
  hasUnappliedWrites(group: GroupId): boolean {
    const replica = this.#local.groups?.replicas.get(group);
    if (replica === undefined) return false;
    return replica.applied.index < replica.log.logLength || (replica.applied.coordination?.intents.size ?? 0) > 0;
  }

  /** The reads by which a gateway of this process serves a caller without a request. @internal */
  directReadsOf(credential: Credential): DirectReads {
    return new DirectReads({ local: this.#local, access: this.#access }, credential);
  }

  /** The limits of a group's history; undefined without a replica. @internal */
  historyLimitsOf(group: GroupId): HistoryLimits | undefined {
    return this.#local.groups?.replicas.get(group)?.applied.historyLimits;
  }

  /** This node's replica of the group; undefined if it has none. */
  group(group: GroupId): GroupView | undefined {
    return this.#local.groups?.replicas.get(group)?.view;
  }

  /** The report that answers a `status` request. */
  status(): Record<string, unknown> {
    return this.report();
  }

  /**
   * The same report as `status`, with its precise type. The released signature of `status` is an untyped record.
   *
   * @internal
   */
  report(): NodeStatus {
    const { transport, logStorage } = this.#ports;
    const { awaitedRaise } = this.#local;
    const resources = {
      joinProblem: awaitedRaise ?? this.#seedName?.problem ?? this.#joiner.problem,
      diskFull: logStorage.isFull,
      space: logStorage.space,
      stopping: this.#isStopAnnounced,
      security: this.#access.status,
      wallMs: this.#ports.clock.wallMs(),
      monotonicMs: this.#ports.clock.monotonicMs(),
    };
    const status = nodeStatus(this.#local, this.#options, this.#endpoint, transport, resources);
    const warnings = [...(this.#options.warnings?.() ?? []), ...this.#access.warnings];
    if (awaitedRaise !== undefined) warnings.push(awaitedRaise);
    const uncredited = describeUncredited(status.groups);
    if (uncredited !== undefined) warnings.push(uncredited);
    const obstacle = this.#local.groups?.components.rebuildGuard.obstacle;
    const scrub = this.#ports.scrub && { ...this.#ports.scrub.status, obstacle };
    const damage = scrub && describeDamage(scrub);
    if (damage !== undefined) warnings.push(`a file is damaged: ${damage}`);
    const redisPrimary = this.#redis?.primary;
    return {
      ...status,
      ...(redisPrimary && { redisPrimary: formatAddress(redisPrimary.address) }),
      warnings,
      scrub,
      ...this.#seedName?.status,
      ...this.#control.status,
      ...this.#options.observer?.status(),
    };
  }

  /** Updates the gauges. */
  collectMetrics(): void {
    const { groups } = this.#local;
    this.#measures.pending.set(this.pendingRequests);
    if (groups !== undefined) this.#measures.collect(groups);
    this.#control.collectMetrics();
    this.#access.collectMetrics();
  }

  start(): void {
    const { state, storedLayout, contacts } = this.#local;
    this.#access.start();
    if (storedLayout !== undefined) {
      const resume = (): void => this.#resume(storedLayout);
      if (!this.#claim.check(storedLayout, this.id, resume)) resume();
      this.#seedName?.start();
    } else if (state.type === 'joining') {
      if (contacts.warning !== undefined) this.#ports.logger.warn(contacts.warning);
      this.#persistStart(() => {
        this.#joiner.start();
        this.#seedName?.start();
      });
    } else if (state.type === 'new') {
      this.#local.assignId(state.clusterId, 1);
      this.#persistStart(() => this.#joiner.start());
      this.#bootstrap.start(state.formation);
    }
  }

  /** Stops the node without writing anything. It calls no port afterwards. */
  stop(): void {
    this.#loop.stop();
    this.#claim.stop();
    this.#joiner.stop();
    this.#bootstrap.stop();
    this.#seedName?.stop();
    this.#control.stop();
    this.#access.stop();
    this.#local.groups?.stop();
    this.#local.become({ type: 'stopping' });
  }

  /** Marks the status as `stopping`, so that `cluster can-stop` no longer counts on this node. @internal */
  announceStop(): void {
    this.#isStopAnnounced = true;
    this.#redis?.update();
  }

  /**
   * The graceful part of a shutdown, to be called before `stop`. Transfers leadership and flushes the applied state, so
   * that the next start replays less of the log.
   */
  prepareToStop(done: () => void): void {
    const end = (): void => this.#peerCommits.save(done);
    const { groups } = this.#local;
    if (groups === undefined) return end();
    // Flush during the transfer too, because the transfer may outlast the shutdown deadline.
    this.#peerCommits.save();
    groups.flush(() => undefined);
    groups.handOver(() => groups.flush(end));
  }

  openClient(connection: Connection): ClientLink {
    return this.#endpoint.open(connection);
  }

  onClientFrame(link: ClientLink, frame: Uint8Array): void {
    this.#endpoint.onFrame(link, frame);
  }

  onClientClose(link: ClientLink): void {
    this.#endpoint.onClose(link);
  }

  /**
   * Called when the node at `address` treats this node as a member of its cluster. `clusterId` names that cluster, if
   * the caller knows it.
   */
  onStranger(address: Address, clusterId = this.clusterId): void {
    this.#bootstrap.onPeerCall(address);
    this.#seedName?.onPeerCall(address);
    if (clusterId !== this.clusterId) {
      if (this.state === 'member') this.#foreignCallers.onHandshake(address);
    } else if (this.state === 'spare') this.#joiner.hurry();
    else this.#control.onHandshake(address);
  }

  /** The new incarnation and the node's secret must be durable before any peer hears of this start. */
  #persistStart(done: () => void): void {
    this.#local.persistIdentity([this.#peerCommits.secretRecord], done);
  }

  /** Restarts a member from the layout on its disk. */
  #resume(layout: Layout): void {
    this.#useVersionOf(layout);
    this.#persistStart(() => {
      this.#startMember(layout);
      this.#joiner.announce(layout);
    });
  }

  /** Makes the node a member of its first layout, which is persisted before the node serves it or tells anyone. */
  #enter(layout: Layout, node: NodeId, done: () => void): void {
    if (!this.#local.beginTransition()) return;
    this.#local.assignId(layout.clusterId, node);
    const lostData = this.#recovery.onFirstLayout(layout, node);
    this.#useVersionOf(layout);
    this.#local.persistIdentity([layoutRecord(layout), lostData], () => {
      this.#startMember(layout);
      done();
    });
  }

  /** Throws UnknownFormat if this binary does not support the layout's cluster version. */
  #useVersionOf(layout: Layout): void {
    const version = versionOf(layout);
    this.#options.onClusterVersion?.(version);
  }

  #startMember(layout: Layout): void {
    const local = this.#local;
    if (local.state.type === 'stopping') return;
    const { node: self, incarnation, instance } = local.identity;
    const { address, protocols, createMachine, observer, onClusterVersion } = this.#options;
    const cache = new RecordCache(this.#settings.limits.recordCacheBytes);
    const { metrics } = this.#measures;
    const { logger } = this.#ports;
    const groups: HostedGroups = new HostedGroups(this.#ports, this.#loop, {
      self,
      incarnation,
      instance,
      address,
      layout,
      protocols: createMachine === undefined ? protocols : withBasicOperations(protocols),
      settings: this.#settings,
      measures: this.#measures,
      peerCommits: this.#peerCommits,
      control: this.#control,
      access: this.#access,
      redis: () => this.#redis,
      learning: this.#recovery.learning,
      createMachine:
        createMachine ??
        ((group, storage, changes) => new KeyValueMachine(group, storage, { cache, metrics, changes, logger })),
      onLayout: (newer, done, former) => {
        this.#useVersionOf(newer);
        this.#claim.check(newer, self, () => this.#joiner.reclaimAddress());
        this.#peerCommits.retain(newer.nodes);
        this.#control.onLayout(former, newer, self);
        observer?.onLayout(former, newer);
        local.persist([layoutRecord(newer), ...this.#recovery.onLayout(former, newer)], done);
        this.#followIfRemoved(groups);
      },
      // Peers of the previous release may link only once the raise is decided.
      onRaise: () => onClusterVersion?.({ ...PREVIOUS_VERSION, peerProtocol: NEWEST_VERSION.peerProtocol }),
      onElected: (group, ballot, reason) => observer?.onElected(group, ballot, reason),
      onDuplicate: (evidence) => {
        // After a decided move, the peer is merely behind. The former process stops when it learns the layout.
        if (!this.#claim.hasMoved) this.#onDuplicate(evidence);
      },
      onUndoneSplit: (reason) => this.#abort(reason),
      onDelayed: () => this.#endpoint.reportDelay(),
      onAlone: () => this.#joiner.startIfIdle(),
      onForgotten: (witness, count) => this.#recovery.onStaleData(groups, witness, count),
      onRebuild: () => this.#recovery.rebuild(groups),
      onLearnt: (done) => this.#recovery.onCaughtUp(groups, done),
      onOtherLog: (group, leader) => this.#recovery.onLogDivergence(groups, group, leader),
    });
    local.become({ type: 'member', groups });
    this.#control.start(groups);
    groups.start();
    this.#followIfRemoved(groups);
  }

  /** A removed node has no peers. It follows the layout by join requests, and starts over if it is added again. */
  #followIfRemoved(groups: HostedGroups): void {
    if (groups.isNamed) return;
    // The replicas must not close in the middle of a turn.
    this.#ports.clock.defer(() => {
      if (this.#local.groups !== groups) return;
      this.#joiner.startIfIdle();
      this.#recovery.rejoinIfAdded(groups);
    });
  }

  #onDuplicate(evidence: string): void {
    if (this.#local.state.type !== 'stopping') this.#abort(describeDuplicate(this.id, evidence));
  }

  #abort(reason: string): void {
    this.stop();
    this.#options.onRejected(reason);
  }
}
