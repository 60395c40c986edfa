/**
 * A node: everything between the ports. Runs unchanged in production and in simulation.
 *
 * State: the identity, and what the node is to its cluster. Invariant: what it tells others about itself and the cluster is on
 * disk before.
 */
import type {
  Address,
  CheckInState,
  Connection,
  Dialer,
  Digest,
  GroupId,
  Layout,
  Metrics,
  NodeId,
  RequestBody,
  ReplyBody,
  Settings,
} from '@kvorum/common';
import {
  checkSettings,
  clusterVersionOf,
  defaultSettings,
  formatAddress,
  isSameAddress,
  MetricsRegistry,
  nodeName,
} from '@kvorum/common';
import type { Term } from '@kvorum/consensus';
import type { HostPorts } from './hosted-groups.ts';
import { HostedGroups } from './hosted-groups.ts';
import { AddressClaim, describeDuplicate } from './membership/address-claim.ts';
import { CheckInLoop } from './membership/check-in.ts';
import { Contacts } from './membership/contacts.ts';
import type { CheckIn, FormationOptions } from './membership/formation.ts';
import { Formation, moveNode } from './membership/formation.ts';
import type { Identity } from './membership/identity.ts';
import {
  checkIsSameNode,
  encodeIdentity,
  encodeLayoutRecord,
  encodeRoster,
  IDENTITY_RECORD,
  LAYOUT_RECORD,
  randomId,
  readIdentity,
  readRoster,
  readStoredLayout,
  ROSTER_RECORD,
} from './membership/identity.ts';
import { PeerCommits } from './membership/peer-commits.ts';
import type { LostData } from './membership/lost-data.ts';
import {
  afterLoss,
  lostBefore,
  lostDataRecord,
  readLostData,
  recordsAfterLoss,
  whyNoLearner,
} from './membership/lost-data.ts';
import type { NodeState } from './membership/node-state.ts';
import { answerCheckIn, rejectOutdated } from './membership/node-state.ts';
import { NodeLoop } from './node-loop.ts';
import { NodeMeasures } from './node-measures.ts';
import { refusal } from './replies.ts';
import type { DeprecatedGroupView } from './replication/deprecated-group-view.ts';
import { protocols as knownProtocols } from './lab/protocols.ts';
import type { LogView, OtherProtocol, ProtocolTable } from './replication/replication-protocol.ts';
import { otherProtocol, protocolOf, unknownProtocol, UnknownProtocol } from './replication/replication-protocol.ts';
import type { ClientLink, Responder } from './requests/gateway.ts';
import { Gateway } from './requests/gateway.ts';
import { RecordCache } from './state/key-value/record-cache.ts';
import { RestorableMachine, restoreMarkerOf } from './state/key-value/restorable-machine.ts';
import type { StateMachineFactory } from './state/state-machine.ts';
import type { NodeRecord, NodeRecords } from './storage/storage-ports.ts';
import type { ClusterVersion } from './versions/cluster-version.ts';
import { NEWEST_VERSION, versionOf } from './versions/cluster-version.ts';
import { finalize } from './versions/finalize.ts';

export interface NodePorts extends HostPorts {
  readonly dialer: Dialer;
  readonly nodeRecords: NodeRecords;
  readonly digest: Digest;
  /** Default: a registry that nobody looks at. */
  readonly metrics?: Metrics;
}

export interface NodeOptions extends FormationOptions {
  /** Where others reach this node. */
  readonly address: Address;
  /** A node of the cluster to join; undefined, without seeds: this is the bootstrap node. */
  readonly join: Address | undefined;
  /** A node whose data are lost. Unless this one has data, it takes that one's place, and gets them from the other members. */
  readonly replaces?: NodeId;
  /** The cluster will not have this node: nothing is left to do but to stop. */
  readonly onRejected: (reason: string) => void;
  /** Called before the node stores or serves a layout of this version, so that the adapters can lock out older binaries. */
  readonly onClusterVersion?: (version: ClusterVersion) => void;
  /** The release that `status` reports, such as "0.2.0". */
  readonly release?: string;
  /** Default: {@link defaultSettings}. */
  readonly settings?: Settings;
  /** What groups can run here. Default: all that this program knows. */
  readonly protocols?: ProtocolTable;
  /** The state machine of log protocols. Default: key-value. */
  readonly createMachine?: StateMachineFactory;
}

/** What can be seen of a replica from outside. */
export interface GroupView extends DeprecatedGroupView {
  readonly serves: boolean;
  readonly leader: NodeId;
  readonly term: Term;
  /** Undefined for a protocol without a log. */
  readonly log: LogView | undefined;
}

const NO_MEMBER = refusal('unavailable', 'this node is not a member of a cluster yet');

export class Node {
  readonly #ports: NodePorts;
  readonly #options: NodeOptions;
  readonly #settings: Settings;
  readonly #protocols: ProtocolTable;
  readonly #loop: NodeLoop;
  readonly #peerCommits: PeerCommits;
  readonly #gateway: Gateway;
  readonly #measures: NodeMeasures;
  #identity: Identity;
  #state: NodeState;
  #lost: LostData;
  readonly #contacts: Contacts;
  readonly #claim: AddressClaim;
  #warnedOfCircle = false;
  #toldWhyNotYet = '';
  #checkIn: CheckInLoop | undefined;
  /** The layout on disk when the node started: it is a member from the start. */
  readonly #storedLayout: Layout | undefined;
  /** Made once per turn at most, however many ask for it in one frame. */
  #statusJson: string | undefined;

  /**
   * Reads what is on disk; throws CorruptRecord or UnknownFormat when that cannot be used, InvalidSettings, UnknownProtocol or
   * OtherProtocol for options that cannot.
   */
  constructor(ports: NodePorts, options: NodeOptions) {
    const settings = options.settings ?? defaultSettings;
    checkSettings(settings);
    this.#ports = ports;
    this.#options = options;
    this.#settings = settings;
    this.#contacts = new Contacts(options);
    this.#claim = new AddressClaim(ports, settings.timings, options.address, (evidence) => this.#onDuplicate(evidence));
    this.#protocols = options.protocols ?? knownProtocols;
    const { protocol } = options;
    if (protocol !== undefined && !this.#protocols.has(protocol)) {
      throw new UnknownProtocol({ id: 1, protocol }, this.#protocols.keys());
    }
    this.#measures = new NodeMeasures(ports.metrics ?? new MetricsRegistry(), settings.limits);
    this.#peerCommits = new PeerCommits(ports.nodeRecords, ports.random, ports.digest);
    this.#lost = readLostData(ports.nodeRecords);
    this.#peerCommits.lost = this.#lost.commits;
    this.#loop = new NodeLoop({
      clock: ports.clock,
      transport: ports.transport,
      storage: ports.logStorage,
      replica: (group) => this.#groups?.replicas.get(group),
      peerCommits: this.#peerCommits,
      endTurn: () => {
        this.#statusJson = undefined;
        this.#groups?.endTurn();
        this.#gateway.flush();
      },
      stalledCommitRoundsMax: settings.timings.stalledCommitRoundsMax,
      measures: this.#measures,
    });
    this.#gateway = new Gateway(
      (body, responder) => this.#onRequest(body, responder),
      () => this.#loop.schedule(),
      settings.limits,
      { clock: ports.clock, requests: this.#measures.requests },
    );
    const known = readIdentity(ports.nodeRecords);
    this.#identity = known
      ? { ...known, incarnation: known.incarnation + 1 }
      : { instance: randomId(ports.random), clusterId: '', node: 0, incarnation: 1 };
    this.#storedLayout = readStoredLayout(ports.nodeRecords);
    if (this.#storedLayout !== undefined) {
      checkIsSameNode(this.#identity, this.#storedLayout);
      const problem = this.#protocolProblem(this.#storedLayout, this.#identity.node);
      if (problem !== undefined) throw problem;
    }
    this.#state = this.#recoverState();
  }

  get id(): NodeId {
    return this.#identity.node;
  }

  get clusterId(): string {
    return this.#identity.clusterId;
  }

  /** What it is to its cluster. */
  get state(): NodeState['type'] {
    const state = this.#state;
    // To others one that the layout names no more is a spare; it goes on hearing of layouts, and may be named again.
    return state.type === 'member' && !state.groups.isNamed ? 'spare' : state.type;
  }

  /** Whether it serves: the layout names it, and every group it is a member of sees a leader. */
  get healthy(): boolean {
    return this.#groups?.healthy === true;
  }

  /** The cluster as it was formed; undefined before. */
  get formed(): { readonly nodes: number; readonly partitions: number } | undefined {
    const layout = this.#groups?.layout ?? this.#storedLayout;
    return layout && { nodes: layout.nodes.length, partitions: layout.groups.length - 1 };
  }

  get layout(): Layout | undefined {
    return this.#groups?.layout;
  }

  /** Where the layout has a member; undefined while the failure detector suspects it. @internal */
  addressOf(node: NodeId): Address | undefined {
    if (this.#groups?.suspects(node) === true) return undefined;
    return this.#knownLayout?.nodes.find(({ id }) => id === node)?.address;
  }

  /** This node's replica of the group, as others may see it; undefined when it is no member. */
  group(group: GroupId): GroupView | undefined {
    return this.#groups?.replicas.get(group);
  }

  get #groups(): HostedGroups | undefined {
    return this.#state.type === 'member' ? this.#state.groups : undefined;
  }

  #recoverState(): NodeState {
    const { nodeRecords, random, logger } = this.#ports;
    const { join, seeds } = this.#options;
    // Becomes a member at its start, once this start is on disk.
    if (this.#storedLayout !== undefined) return { type: 'joining', bootstrap: this.#options.address, entering: true };
    const { bootstrap } = this.#contacts;
    const hadBegun = this.#identity.node !== 0;
    const roster = (hadBegun ? readRoster(nodeRecords) : undefined) ?? [];
    if (bootstrap !== undefined && (roster.length <= 1 || join === undefined)) {
      return this.#recoverJoining(bootstrap, hadBegun);
    }
    if (join !== undefined) {
      logger.warn(
        `-s is ignored: ${roster.length - 1} other nodes have checked in at this one, which forms cluster ` +
          `${this.#identity.clusterId}; use an empty --data-dir to join another cluster`,
      );
    }
    // Seeds are gathered anew: some may wait for another cluster by now.
    const goesOn = hadBegun && seeds === undefined;
    const clusterId = goesOn ? this.#identity.clusterId : randomId(random);
    return { type: 'new', clusterId, formation: new Formation(this.#options, goesOn ? roster : []), entering: false };
  }

  /** A node that had begun to form a cluster, and does not lose anybody by it, gives that up. */
  #recoverJoining(bootstrap: Address, hadBegun: boolean): NodeState {
    if (hadBegun) {
      this.#identity = { ...this.#identity, clusterId: '', node: 0 };
      this.#ports.logger.warn(
        `this node had begun to form a cluster of its own; it gives that up and joins ${formatAddress(bootstrap)}, as ` +
          `${this.#options.join === undefined ? '--seeds' : '-s'} says`,
      );
    }
    return { type: 'joining', bootstrap, entering: false };
  }

  start(): void {
    const layout = this.#storedLayout;
    const state = this.#state;
    if (layout !== undefined) {
      const resume = (): void => this.#resume(layout);
      if (!this.#claim.check(layout, this.id, resume)) resume();
    } else if (state.type === 'joining') {
      if (this.#contacts.warning !== undefined) this.#ports.logger.warn(this.#contacts.warning);
      this.#persist(this.#ownRecords(), () => this.#startCheckIn());
    } else if (state.type === 'new') {
      this.#identity = { ...this.#identity, clusterId: state.clusterId, node: 1 };
      this.#persist(this.#ownRecords(), () => this.#startCheckIn());
      this.#addToRoster(state.formation, this.#identity.instance, this.#options.address, () => undefined);
    }
  }

  #resume(layout: Layout): void {
    this.#useVersionOf(layout);
    this.#persist(this.#ownRecords(), () => {
      this.#startMember(layout);
      this.#announce(layout);
    });
  }

  /** Stops taking part; what is on disk stays as it is. Afterwards no port is called. */
  stop(): void {
    this.#loop.stop();
    this.#claim.stop();
    this.#checkIn?.stop();
    this.#groups?.stop();
    this.#state = { type: 'stopping' };
  }

  /**
   * To be called before `stop`, if there is time: others take over the groups that this node leads, and applied data that is only in
   * memory is written, so that the next start has less to replay.
   */
  prepareToStop(done: () => void): void {
    const end = (): void => this.#peerCommits.save(done);
    const groups = this.#groups;
    if (groups === undefined) return end();
    // Most is written while others take over, which may take longer than there is time.
    this.#peerCommits.save();
    groups.flush(() => undefined);
    groups.handOver(() => groups.flush(end));
  }

  /** @deprecated Use `prepareToStop`, which also transfers leadership. */
  flush(done: () => void): void {
    if (this.#groups === undefined) done();
    else this.#groups.flush(done);
  }

  // ---- clients ----

  openClient(connection: Connection): ClientLink {
    return this.#gateway.open(connection);
  }

  onClientFrame(link: ClientLink, frame: Uint8Array): void {
    this.#gateway.onFrame(link, frame);
  }

  onClientClose(link: ClientLink): void {
    this.#gateway.onClose(link);
  }

  #onRequest(body: RequestBody, responder: Responder): void {
    switch (body.type) {
      case 'layout':
        responder.reply({ type: 'layout', layout: this.#knownLayout });
        return;
      case 'status':
        this.#statusJson ??= JSON.stringify(this.status());
        responder.reply({ type: 'status', json: this.#statusJson });
        return;
      case 'group':
        if (this.#groups === undefined) responder.reply(NO_MEMBER);
        else this.#groups.router.submit(body.request, body.forward, responder);
        return;
      case 'export':
        if (this.#groups === undefined) responder.reply(NO_MEMBER);
        else this.#groups.exports.start(body.group, responder);
        return;
      case 'finalize':
        responder.reply(this.#groups === undefined ? NO_MEMBER : finalize(this.#groups, this.#ports.transport));
        return;
      case 'check-in':
        this.#onCheckIn(body, (answer) => responder.reply(answer));
        return;
      case 'credit':
      case 'cancel':
        // The gateway's own.
        return;
    }
  }

  /** Also a spare tells clients where the members are. */
  get #knownLayout(): Layout | undefined {
    return this.#state.type === 'spare' ? this.#state.layout : this.#groups?.layout;
  }

  /** Requests of clients that were not answered yet. */
  get pendingRequests(): number {
    return this.#gateway.unanswered;
  }

  /** Sets the gauges to what is now. */
  collectMetrics(): void {
    this.#measures.pending.set(this.pendingRequests);
    if (this.#groups !== undefined) this.#measures.collect(this.#groups);
  }

  /** What the node knows about itself, for people and tools. */
  status(): Record<string, unknown> {
    const groups = this.#groups;
    const formation = this.#state.type === 'new' ? this.#state.formation : undefined;
    const { node, clusterId, incarnation } = this.#identity;
    return {
      node,
      clusterId,
      address: formatAddress(this.#options.address),
      state: this.state === 'new' || this.state === 'joining' ? 'forming' : this.state,
      release: this.#options.release,
      clusterVersion: this.#knownLayout && clusterVersionOf(this.#knownLayout),
      clusterVersionMax: NEWEST_VERSION.number,
      incarnation,
      // Deprecated alias.
      starts: incarnation,
      epoch: groups?.layout.epoch ?? 0,
      present: formation?.roster.length,
      wanted: formation?.wanted,
      nodes: groups?.layout.nodes.map((entry) => ({
        id: entry.id,
        address: formatAddress(entry.address),
        suspected: groups.suspects(entry.id),
        peerProtocol: this.#ports.transport.protocolVersionOf?.(entry.id) || undefined,
      })),
      heartbeatDelayMs: groups?.heartbeatDelayMs,
      diskStalled: groups?.isDiskStalled ?? false,
      clients: this.#gateway.connections,
      badFrames: this.#gateway.badFrames + (groups?.badFrames ?? 0),
      groups: [...(groups?.replicas.values() ?? [])].map((replica) => ({
        group: replica.group,
        protocol: replica.protocol.name,
        members: replica.members,
        ...replica.describe(),
        restore: restoreMarkerOf(replica.applied),
      })),
    };
  }

  // ---- formation, as the node that others check in at ----

  #onCheckIn(checkIn: CheckIn, reply: (body: ReplyBody) => void): void {
    const outdated = rejectOutdated(this.#state, checkIn);
    if (outdated !== undefined) return reply(outdated);
    const answer = (): void => reply(answerCheckIn(this.#state, checkIn));
    const { instance, clusterId, address } = checkIn;
    const called = this.#checkIn?.target;
    const isItself = instance === this.#identity.instance && this.#contacts.isOwn(address);
    if (isItself && this.#groups === undefined && this.#options.seeds !== undefined && called !== undefined) {
      this.#options.onRejected(this.#contacts.describeAlias(called));
      return;
    }
    if (this.#state.type === 'new') {
      const { formation } = this.#state;
      const isOfIt = formation.counts(checkIn, this.#state.clusterId);
      const reason = formation.whyDuplicate(checkIn, this.#ports.clock.monotonicMs(), this.#settings.timings);
      if (reason !== undefined)
        return reply({ type: 'checked-in', clusterId: '', node: 0, state: { type: 'not-yet', reason } });
      if (isOfIt && !formation.agrees(checkIn) && formation.remove(instance)) {
        // This node was started with another protocol meanwhile, or that one.
        this.#persist([{ name: ROSTER_RECORD, value: encodeRoster(formation.roster) }], answer);
        return;
      }
      if (isOfIt && formation.agrees(checkIn)) {
        formation.hear(instance, this.#ports.clock.monotonicMs(), this.#settings.timings.checkInAnswerMsMax);
        this.#addToRoster(formation, instance, address, answer);
        return;
      }
      if (clusterId !== undefined) this.onStranger(address);
    } else if (clusterId === undefined || clusterId === this.#identity.clusterId) {
      const problem = this.#takeIn(checkIn);
      if (problem !== undefined) {
        reply({ type: 'checked-in', clusterId: this.clusterId, node: 0, state: problem });
        return;
      }
    }
    answer();
  }

  /** Has the layout name a node where it listens now, or in the place of another one. Returns what to tell it if that cannot be. */
  #takeIn({ instance, address, replaces }: CheckIn): CheckInState | undefined {
    const groups = this.#groups;
    const isNamed = groups?.layout.nodes.some((node) => node.instance === instance) === true;
    if (!isNamed && replaces !== undefined) return groups?.replaceNode(replaces, { instance, address });
    groups?.noteAddress(instance, address);
    return undefined;
  }

  /**
   * A node of another cluster listens there, and takes this one for one of its own. That may be right, if this node has lost its
   * data: it asks before it forms a cluster. Seeds are asked in any case.
   */
  onStranger(address: Address): void {
    if (this.#state.type === 'new' && this.#options.seeds === undefined) this.#checkIn?.ask(address);
  }

  #addToRoster(formation: Formation, instance: string, address: Address, done: () => void): void {
    if (!formation.add(instance, address)) {
      this.#formIfComplete(done);
      return;
    }
    const { roster, wanted } = formation;
    this.#persist([{ name: ROSTER_RECORD, value: encodeRoster(roster) }], () => {
      const name = nodeName(formation.find(instance)?.id ?? 0);
      const missing = formation.missing?.map(formatAddress).join(', ') ?? `${wanted - roster.length} more`;
      const progress = roster.length < wanted ? `, waiting for ${missing}` : '';
      this.#ports.logger.info(
        `${name} at ${formatAddress(address)} checked in, ${roster.length} of ${wanted}${progress}`,
      );
      this.#formIfComplete(done);
    });
  }

  #formIfComplete(done: () => void): void {
    const state = this.#state;
    // While it asks whether it had been one of another cluster, nothing is formed. With seeds it asks all the time: none of them
    // is in the roster that has data.
    const isInDoubt = this.#options.seeds === undefined && this.#checkIn?.target !== undefined;
    if (state.type !== 'new' || !state.formation.complete || state.entering || isInDoubt) done();
    else this.#enter(state.formation.computeLayout(state.clusterId), this.#identity.node, done);
  }

  // ---- formation, as a node that checks in ----

  #startCheckIn(): void {
    const host = {
      request: () => {
        const { clusterId, instance } = this.#identity;
        // One that forms a cluster asks for another one.
        const known = clusterId === '' || this.#state.type === 'new' ? undefined : clusterId;
        const { address, protocol } = this.#options;
        const replaces = this.#groups === undefined ? this.#options.replaces : undefined;
        return { type: 'check-in' as const, instance, clusterId: known, address, protocol, replaces };
      },
      onAnswer: (answer: Extract<ReplyBody, { type: 'checked-in' }>, from: Address) => this.#onCheckedIn(answer, from),
    };
    this.#checkIn = new CheckInLoop(this.#ports, () => this.#whomToAsk(), host, this.#settings.timings);
    this.#checkIn.start();
  }

  /** The others may be on the move: whatever the layout says by then. */
  #whomToAsk(): readonly Address[] {
    const nodes = this.#knownLayout?.nodes.filter(({ id }) => id !== this.#identity.node) ?? [];
    const addresses = nodes.map(({ address }) => address).filter((address) => !this.#contacts.isOwn(address));
    return [...this.#contacts.others, ...addresses];
  }

  /** Returns after how many milliseconds to ask again; undefined: no more. */
  #onCheckedIn(answer: Extract<ReplyBody, { type: 'checked-in' }>, from: Address): number | undefined {
    const { timings } = this.#settings;
    const { state } = answer;
    if (this.#isToWaitFor(answer.clusterId, from)) {
      this.#waitFor(answer.clusterId, () => this.#checkIn?.ask(from));
      return undefined;
    }
    switch (state.type) {
      case 'forming':
        if (this.#isToRunAnother(state.protocol)) return undefined;
        if (this.#state.type === 'joining') this.#checkIn?.ask(from);
        else if (this.#state.type === 'new') this.#warnOfCircle(from);
        return timings.formingCheckInMs;
      case 'elsewhere':
        // One that is no member may know less than this node does.
        if (this.#state.type !== 'member') this.#redirect(state.address, from);
        return timings.checkInRetryMs;
      case 'member':
        return this.#onMember(state.layout, answer.node, from);
      case 'spare':
        if (this.#isToRunAnother(protocolOf(state.layout))) return undefined;
        return this.#onSpare(state.layout, from);
      case 'not-yet':
        if (this.#toldWhyNotYet !== state.reason) {
          this.#toldWhyNotYet = state.reason;
          this.#ports.logger.warn(
            `${formatAddress(from)} does not take this node in yet: ${state.reason}; still asking`,
          );
        }
        return timings.checkInRetryMs;
      case 'rejected': {
        const { join } = this.#options;
        const refused = `${formatAddress(from)} refused this node: ${state.reason}`;
        const { type } = this.#state;
        if (join === undefined || type === 'spare' || (type === 'member' && !isSameAddress(join, from))) {
          // Another cluster listens where one of the own nodes did.
          this.#ports.logger.warn(`${refused}; still asking the others`, { event: 'check-in.refused' });
          return timings.checkInRetryMs;
        }
        this.#options.onRejected(refused);
        return undefined;
      }
    }
  }

  /** Then a node that would join it ends, before anybody counts on it. */
  #isToRunAnother(protocol: string): boolean {
    const other = this.#state.type === 'joining' ? otherProtocol(protocol, this.#options.protocol) : undefined;
    if (other !== undefined) this.#options.onRejected(other.message);
    return other !== undefined;
  }

  /** With seeds, the first one says which cluster a node without data waits for: see formation.ts. */
  #isToWaitFor(clusterId: string, from: Address): boolean {
    const state = this.#state;
    const waits = (state.type === 'joining' || state.type === 'spare') && !state.entering;
    return waits && this.#contacts.decides(from) && clusterId !== '' && clusterId !== this.#identity.clusterId;
  }

  /** From when that is on disk on, this node enters no other cluster, and no other one counts it. */
  #waitFor(clusterId: string, done: () => void): void {
    if (this.#identity.clusterId === clusterId && this.#identity.node === 0) {
      done();
      return;
    }
    this.#identity = { ...this.#identity, clusterId, node: 0 };
    this.#persist([this.#identityRecord()], done);
  }

  #onMember(layout: Layout, node: NodeId, from: Address): number | undefined {
    const { timings } = this.#settings;
    const isOwn = layout.nodes.some(({ id, instance }) => id === node && instance === this.#identity.instance);
    if (!isOwn) {
      this.#ports.logger.warn(
        `${formatAddress(from)} says that this is ${nodeName(node)}, and its layout does not; still asking`,
        { event: 'check-in.misled' },
      );
      return timings.checkInRetryMs;
    }
    if (this.#groups !== undefined) {
      this.#groups.adoptLayout(layout);
    } else {
      const problem = this.#protocolProblem(layout, node);
      if (problem !== undefined) {
        this.#options.onRejected(`this node cannot serve in cluster ${layout.clusterId}: ${problem.message}`);
        return undefined;
      }
      this.#enter(layout, node, () => undefined);
    }
    // Until the layout has the address this node listens at.
    return moveNode(layout, node, this.#options.address) && timings.checkInRetryMs;
  }

  /** Why this node does not run what the layout asks of it. */
  #protocolProblem(layout: Layout, node: NodeId): UnknownProtocol | OtherProtocol | undefined {
    return unknownProtocol(layout, node, this.#protocols) ?? otherProtocol(protocolOf(layout), this.#options.protocol);
  }

  #redirect(address: Address, from: Address): void {
    if (!this.#contacts.isOwn(address)) this.#checkIn?.ask(address);
    else if (this.#state.type === 'joining') this.#warnOfCircle(from);
  }

  #warnOfCircle(from: Address): void {
    if (this.#warnedOfCircle) return;
    this.#warnedOfCircle = true;
    const { remedyForCircle } = this.#contacts;
    this.#ports.logger.warn(`${formatAddress(from)} waits for this node as this one waits for it: ${remedyForCircle}`);
  }

  /** Returns after how many milliseconds to ask again; undefined: no more. */
  #onSpare(layout: Layout, from: Address): number | undefined {
    const state = this.#state;
    const { spareCheckInMs, checkInRetryMs } = this.#settings.timings;
    // The place that it is to take will be free in a moment.
    if (this.#options.replaces !== undefined && state.type !== 'member') return checkInRetryMs;
    const former = layout.nodes.find(({ address }) => this.#contacts.isOwn(address));
    // A stranger's cluster is no reason not to form one.
    if (state.type === 'new' && this.#options.seeds === undefined && former === undefined) return undefined;
    // Another node has taken its place.
    if (state.type === 'member' && state.groups.isNamed) {
      state.groups.adoptLayout(layout);
      if (!state.groups.isNamed)
        this.#ports.logger.warn(
          `another node has taken the place of ${nodeName(this.id)} in cluster ${layout.clusterId}; this one is a spare now`,
        );
    }
    if (state.type === 'member' || state.type === 'stopping' || state.entering) return spareCheckInMs;
    this.#state = { ...state, entering: true };
    this.#waitFor(layout.clusterId, () => {
      this.#state = { type: 'spare', bootstrap: from, layout, entering: false };
      if (state.type === 'spare') return;
      const canReplace = former && whyNoLearner(layout, former.id, this.#protocols) === undefined;
      const advice = canReplace ? `: --replace ${nodeName(former.id)} has this one take its place` : '';
      const lost = former && `; ${nodeName(former.id)}, which listened here, is lost with its data directory${advice}`;
      this.#ports.logger.warn(
        `cluster ${layout.clusterId} is complete with its ${layout.nodes.length} nodes; this node waits as a spare${lost ?? ''}`,
      );
    });
    return spareCheckInMs;
  }

  /** Tells the cluster where this node listens now, and learns the layout if that changed meanwhile. */
  #announce(layout: Layout): void {
    const moved = moveNode(layout, this.#identity.node, this.#options.address) !== undefined;
    if (moved || this.#contacts.others.length > 0) this.#startCheckIn();
  }

  /** The layout has another address for this running node, and no process is there. */
  #reclaimAddress(): void {
    this.#groups?.noteAddress(this.#identity.instance, this.#options.address);
    if (this.#checkIn?.target === undefined) this.#startCheckIn();
  }

  #onDuplicate(evidence: string): void {
    if (this.#state.type === 'stopping') return;
    this.stop();
    this.#options.onRejected(describeDuplicate(this.id, evidence));
  }

  // ---- membership ----

  /** The first layout this node is in: on disk before it takes part, and before anyone else is told. */
  #enter(layout: Layout, node: NodeId, done: () => void): void {
    const state = this.#state;
    if (state.type === 'member' || state.type === 'stopping' || state.entering) return;
    this.#state = { ...state, entering: true };
    this.#identity = { ...this.#identity, clusterId: layout.clusterId, node };
    this.#lost = lostBefore(layout, node);
    this.#useVersionOf(layout);
    this.#persist([this.#identityRecord(), layoutRecord(layout), lostDataRecord(this.#lost)], () => {
      this.#startMember(layout);
      done();
    });
  }

  /** Throws UnknownFormat if this binary does not support it. */
  #useVersionOf(layout: Layout): void {
    const version = versionOf(layout);
    this.#options.onClusterVersion?.(version);
  }

  #startMember(layout: Layout): void {
    if (this.#state.type === 'stopping') return;
    const { node: self, incarnation, instance } = this.#identity;
    const { address, createMachine } = this.#options;
    const cache = new RecordCache(this.#settings.limits.recordCacheBytes);
    const groups = new HostedGroups(this.#ports, this.#loop, {
      self,
      incarnation,
      instance,
      address,
      layout,
      settings: this.#settings,
      protocols: this.#protocols,
      measures: this.#measures,
      createMachine: createMachine ?? ((group, storage) => new RestorableMachine(group, storage, cache)),
      onLayout: (newer, done) => {
        this.#useVersionOf(newer);
        this.#claim.check(newer, self, () => this.#reclaimAddress());
        this.#persist([layoutRecord(newer)], done);
      },
      onDuplicate: (evidence) => {
        // That peer has not heard of the move yet. The former process stops when it learns the layout.
        if (!this.#claim.hasMoved) this.#onDuplicate(evidence);
      },
      peerCommits: this.#peerCommits,
      learning: this.#lost.learning,
      onLearnt: (group) => {
        // It may have forgotten something else meanwhile.
        if (this.#groups === groups) this.#onLearnt(group);
      },
      onForgotten: (witness, count) => this.#onForgotten(groups, witness, count),
      onOtherLog: (group, leader) => {
        if (this.#groups === groups) this.#onOtherLog(group, leader);
      },
      onAlone: () => {
        if (this.#checkIn?.target === undefined) this.#startCheckIn();
      },
    });
    this.#state = { type: 'member', groups };
    groups.start();
  }

  /** At once: what came in the same frame must not be answered. */
  #onForgotten(groups: HostedGroups, witness: NodeId, count: number): void {
    const { layout } = groups;
    const forgotten = `this node's data are an older copy: ${nodeName(witness)} has heard of more commits than they have`;
    const why = whyNoLearner(layout, this.#identity.node, this.#protocols);
    if (why !== undefined) {
      this.stop();
      this.#options.onRejected(
        `${forgotten}. What it has forgotten others count on, and it cannot catch up: ${why}. Put the latest data back; with an empty ` +
          '--data-dir it would be a new node, which waits as a spare',
      );
      return;
    }
    this.#ports.logger.warn(`${forgotten}; it votes again in each group once it has caught up with all other members`, {
      event: 'node.older-copy',
    });
    groups.close();
    this.#state = { type: 'joining', bootstrap: this.#options.address, entering: true };
    const { identity, lost } = afterLoss(this.#identity, layout, count);
    this.#identity = identity;
    this.#lost = lost;
    // Nothing that the former replicas wrote reaches the disk once the next ones have read it.
    this.#loop.whenCommitted(() => {
      this.#ports.stateStorage.commit([], () => {
        this.#persist(recordsAfterLoss(identity, lost), () => {
          this.#peerCommits.lost = lost.commits;
          this.#startMember(layout);
        });
      });
    });
  }

  /** Whatever it would add to either of them, somebody would read what was never written, or miss what was. */
  #onOtherLog(group: GroupId, leader: NodeId): void {
    this.stop();
    this.#options.onRejected(
      `what this node has of group ${group} is not what ${nodeName(leader)} has, which leads it, though both were acknowledged: one of the nodes ` +
        'was started with an older copy of its data, and others have written since. The others go on without this one. "kvorum server repair ' +
        '--force DATA_DIR" has it take what they have; what only this one has is lost then',
    );
  }

  #onLearnt(group: GroupId): void {
    this.#lost = { ...this.#lost, learning: this.#lost.learning.filter((id) => id !== group) };
    if (this.#lost.learning.length === 0)
      this.#ports.logger.info('votes in all of its groups again: another node may be repaired now');
    this.#persist([lostDataRecord(this.#lost)], () => undefined);
  }

  /** What must be on disk before anybody hears of this start. */
  #ownRecords(): readonly NodeRecord[] {
    return [this.#identityRecord(), this.#peerCommits.secretRecord];
  }

  #identityRecord(): NodeRecord {
    return { name: IDENTITY_RECORD, value: encodeIdentity(this.#identity) };
  }

  /** Nothing is heard of a write that is done after the node stopped. */
  #persist(records: readonly NodeRecord[], done: () => void): void {
    this.#ports.nodeRecords.write(records, () => {
      if (this.#state.type !== 'stopping') done();
    });
  }
}

function layoutRecord(layout: Layout): NodeRecord {
  return { name: LAYOUT_RECORD, value: encodeLayoutRecord(layout) };
}
