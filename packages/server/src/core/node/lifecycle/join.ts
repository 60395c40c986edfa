/**
 * Sends this node's join requests and acts on the replies: the node becomes a member or a spare, retries, or is
 * rejected. A member also sends join requests, to report a new address or to learn whether it has been removed. A
 * removed node keeps sending them: for fresh layouts, and so that the members know that it runs.
 *
 * State: the request loop, and the warnings already logged. Invariants: the node enters only a layout that lists its
 * own data directory; with seeds, it persists which cluster it waits for before it asks to be counted in that cluster.
 */
import type { Address, Layout, NodeId, ReplyBody, Timings } from '@kvorum/common';
import { formatAddress, isSameAddress, nodeName } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';
import type { CheckIn } from '../../cluster/membership/formation.ts';
import { moveNode } from '../../cluster/membership/formation.ts';
import { spareLayoutRecord } from '../../cluster/membership/identity.ts';
import { whyNoLearner } from '../../cluster/membership/lost-data.ts';
import type { NodeCoreOptions, NodePorts } from '../node-options.ts';
import type { OtherProtocol, UnknownProtocol } from '../../replication/replication-protocol.ts';
import { otherProtocol, protocolOf, unknownProtocol } from '../../replication/replication-protocol.ts';
import { CheckInLoop } from './check-in.ts';
import type { LocalNode } from './local-node.ts';

type JoinPorts = Pick<NodePorts, 'clock' | 'dialer' | 'logger' | 'logStorage'>;
type JoinReply = Extract<ReplyBody, { type: 'checked-in' }>;
/** The delay before the next join request; undefined to send no more. */
type RetryMs = number | undefined;

export interface JoinHost {
  readonly local: LocalNode;
  readonly timings: Timings;
  /** Persists the layout and starts the node as its member. */
  enter(layout: Layout, node: NodeId, done: () => void): void;
  /** Called after each join request, when `isAnswered` may have changed. */
  onCheckIn(): void;
}

export class Joiner {
  readonly #ports: JoinPorts;
  readonly #options: NodeCoreOptions;
  readonly #host: JoinHost;
  readonly #local: LocalNode;
  #loop: CheckInLoop | undefined;
  #hasWarnedOfCycle = false;
  #lastDeferral = '';
  /** When a member last answered that this node is a spare, or removed. */
  #lastSpareReplyMs = -Infinity;
  /** Why the latest reply did not let this node in. */
  #obstacle: string | undefined;

  constructor(ports: JoinPorts, options: NodeCoreOptions, host: JoinHost) {
    this.#ports = ports;
    this.#options = options;
    this.#host = host;
    this.#local = host.local;
  }

  /** The address of the request that is in flight or awaits a retry; undefined while idle. */
  get target(): Address | undefined {
    return this.#loop?.target;
  }

  /** Why this node does not get into its cluster; undefined while nothing is known to be wrong. */
  get problem(): string | undefined {
    // A member that reaches its peers does not depend on its join requests.
    if (this.#local.groups?.healthy === true) return undefined;
    return this.#loop?.problem(this.#local.role === 'member') ?? this.#obstacle;
  }

  /** Whether the members still answer the regular requests of this spare or removed node. */
  get isAnswered(): boolean {
    return this.#ports.clock.monotonicMs() - this.#lastSpareReplyMs < 2 * this.#host.timings.spareCheckInMs;
  }

  start(): void {
    const host = {
      request: () => this.#request(),
      onAnswer: (reply: JoinReply, from: Address) => this.#onReply(reply, from),
      onSettled: () => this.#host.onCheckIn(),
    };
    this.#loop = new CheckInLoop(this.#ports, () => this.#targets(), host, this.#host.timings);
    this.#loop.start();
  }

  startIfIdle(): void {
    if (this.target === undefined) this.start();
  }

  stop(): void {
    this.#loop?.stop();
  }

  /** Sends the next join request to this address. */
  ask(address: Address): void {
    this.#loop?.ask(address);
  }

  /** Sends the next join request early. A member has tried to connect to this spare, which may have been added. */
  hurry(): void {
    this.#loop?.hurry();
  }

  /** After a restart, reports this node's address to the cluster and learns the current layout. */
  announce(layout: Layout): void {
    const { identity, contacts } = this.#local;
    const hasMoved = moveNode(layout, identity.node, this.#options.address) !== undefined;
    // If the cluster has shrunk to this member, the nodes on its command line have been removed.
    const isSole = layout.nodeIds !== undefined && layout.nodes.every(({ id }) => id === identity.node);
    if (hasMoved || (contacts.others.length > 0 && !isSole)) this.startIfIdle();
  }

  /** Corrects a layout that lists this running node at an address where no process answers. */
  reclaimAddress(): void {
    this.#local.groups?.noteAddress(this.#local.identity.instance, this.#options.address);
    this.startIfIdle();
  }

  #request(): CheckIn {
    const { identity, state } = this.#local;
    const { clusterId, instance } = identity;
    const { address, protocol, zone } = this.#options;
    // A bootstrap node omits its own cluster id, because it is looking for an existing cluster.
    const known = clusterId === '' || state.type === 'new' ? undefined : clusterId;
    const replaces = state.type === 'member' ? undefined : this.#options.replaces;
    // A node that is short of disk space does not volunteer: self-healing would roll back and remove it permanently.
    const { isFull, space } = this.#ports.logStorage;
    const hasDiskSpace = !isFull && space?.isLow !== true;
    const volunteers = this.#local.mayVolunteer && replaces === undefined && hasDiskSpace;
    return { type: 'check-in', instance, clusterId: known, address, protocol, replaces, zone, volunteers };
  }

  /** The addresses to send join requests to. They are computed for each request, because the other nodes may move. */
  #targets(): readonly Address[] {
    const { contacts } = this.#local;
    const members = this.#members();
    // After a change of size or placement, ask the members first: the nodes on the command line may be gone.
    return this.#layout()?.nodeIds === undefined ? [...contacts.others, ...members] : [...members, ...contacts.others];
  }

  /** The latest layout that this node knows of the cluster that it belongs to or waits for. */
  #layout(): Layout | undefined {
    const { identity, knownLayout, spareLayout } = this.#local;
    if (knownLayout !== undefined) return knownLayout;
    return spareLayout?.clusterId === identity.clusterId ? spareLayout : undefined;
  }

  /** The addresses of the other members, as far as this node knows them. */
  #members(): readonly Address[] {
    const { identity, contacts } = this.#local;
    const nodes = this.#layout()?.nodes.filter(({ id }) => id !== identity.node) ?? [];
    return nodes.map(({ address }) => address).filter((address) => !contacts.isOwn(address));
  }

  #onReply({ clusterId, node, state: outcome }: JoinReply, from: Address): RetryMs {
    const { timings } = this.#host;
    const { contacts } = this.#local;
    const { type } = this.#local.state;
    this.#obstacle = undefined;
    if (this.#isNewClusterOfFirstSeed(clusterId, from)) {
      this.#waitFor(clusterId, () => {
        if (contacts.decides(from)) this.ask(from);
        else this.startIfIdle();
      });
      return undefined;
    }
    switch (outcome.type) {
      case 'forming':
        if (this.#rejectOtherProtocol(outcome.protocol)) return undefined;
        // Behind a seed name, the node asks to be counted only while its own survey agrees.
        if (contacts.seedName !== undefined) return timings.formingCheckInMs;
        if (type === 'joining' && this.#layout() === undefined) this.ask(from);
        else if (type === 'new') this.#warnOfCycle(from);
        return timings.formingCheckInMs;
      case 'elsewhere':
        // A member ignores redirects: they come from non-members, which may know less than it does.
        if (type !== 'member') this.#onRedirect(outcome.address, from);
        return timings.checkInRetryMs;
      case 'member':
        return this.#onMember(outcome.layout, node, from);
      case 'spare':
        if (this.#rejectOtherProtocol(protocolOf(outcome.layout))) return undefined;
        return this.#onSpare(outcome.layout, from);
      case 'not-yet':
        this.#onDeferred(outcome.reason, from);
        return timings.checkInRetryMs;
      case 'rejected':
        return this.#onRejected(outcome.reason, from);
    }
  }

  /**
   * Whether the reply tells this node to wait for a different cluster. With seeds, the first seed decides which cluster
   * a node without data waits for: see formation.ts. That rule ends after a change of size or placement, because the
   * cluster may outlive all its seeds.
   */
  #isNewClusterOfFirstSeed(clusterId: string, from: Address): boolean {
    const { state, identity, contacts } = this.#local;
    const isWaiting = (state.type === 'joining' || state.type === 'spare') && !state.entering;
    const decides = contacts.decides(from) && this.#layout()?.nodeIds === undefined;
    return isWaiting && decides && clusterId !== '' && clusterId !== identity.clusterId;
  }

  /**
   * Persists which cluster this node waits for. Once that choice is durable, the node enters no other cluster, and no
   * other cluster counts it.
   */
  #waitFor(clusterId: string, done: () => void): void {
    const { identity } = this.#local;
    if (identity.clusterId === clusterId && identity.node === 0) return done();
    this.#local.assignId(clusterId, 0);
    this.#local.persistIdentity([], done);
  }

  /**
   * Rejects a joining node whose `--protocol` differs from the cluster's, before the cluster depends on it. Returns
   * whether it did.
   */
  #rejectOtherProtocol(protocol: string): boolean {
    if (this.#local.state.type !== 'joining') return false;
    const mismatch = otherProtocol(protocol, this.#options.protocol);
    if (mismatch === undefined) return false;
    this.#options.onRejected(mismatch.message);
    return true;
  }

  #onMember(layout: Layout, node: NodeId, from: Address): RetryMs {
    const { checkInRetryMs } = this.#host.timings;
    const { identity, groups } = this.#local;
    if (!layout.nodes.some(({ id, instance }) => id === node && instance === identity.instance)) {
      this.#ports.logger.warn(
        `${formatAddress(from)} identifies this node as ${nodeName(node)}, but its layout disagrees; retrying`,
        { event: 'check-in.misled' },
      );
      return checkInRetryMs;
    }
    if (groups !== undefined) {
      groups.adoptLayout(layout);
      // The reply may be from before this node's removal. A removed node learns of later layouts only by asking.
      if (!groups.isNamed) return this.#host.timings.spareCheckInMs;
    } else {
      const mismatch = protocolMismatch(layout, node, this.#options);
      if (mismatch !== undefined) {
        this.#options.onRejected(`this node cannot serve in cluster ${layout.clusterId}: ${mismatch.message}`);
        return undefined;
      }
      this.#host.enter(layout, node, () => undefined);
    }
    // Retry until the layout has this node's current address.
    const hasMoved = moveNode(layout, node, this.#options.address) !== undefined;
    return hasMoved ? checkInRetryMs : undefined;
  }

  #onSpare(layout: Layout, from: Address): RetryMs {
    const { state, contacts, identity } = this.#local;
    const { spareCheckInMs, checkInRetryMs } = this.#host.timings;
    this.#lastSpareReplyMs = this.#ports.clock.monotonicMs();
    // The replacement has been proposed but not decided yet.
    if (this.#options.replaces !== undefined && state.type !== 'member') return checkInRetryMs;
    const predecessor = layout.nodes.find(({ address }) => contacts.isOwn(address))?.id;
    // An unrelated cluster does not prevent the bootstrap.
    if (state.type === 'new' && this.#options.seeds === undefined && predecessor === undefined) return undefined;
    if (state.type === 'member') {
      const wasNamed = state.groups.isNamed;
      state.groups.adoptLayout(layout);
      if (wasNamed && !state.groups.isNamed && layout.nodeIds === undefined) {
        this.#ports.logger.warn(
          `${nodeName(identity.node)} has been replaced in cluster ${layout.clusterId}; this server can be stopped`,
        );
      }
    }
    const hasBegunTransition = this.#local.beginTransition();
    if (hasBegunTransition) {
      // Keep the newer layout, because the members answer in turn and one of them may be behind.
      const known = state.type === 'spare' && state.layout.clusterId === layout.clusterId ? state.layout : undefined;
      const latest = known !== undefined && known.epoch >= layout.epoch ? known : layout;
      this.#waitFor(layout.clusterId, () => {
        this.#local.become({ type: 'spare', bootstrap: from, layout: latest, entering: false });
        // Persist the layout, because the node that -s names may be gone after a restart.
        if (latest !== known) this.#local.persist([spareLayoutRecord(latest)], () => undefined);
        if (state.type !== 'spare') this.#warnOfSpare(layout, predecessor, from);
      });
    }
    this.#loop?.fallBackTo(from);
    return spareCheckInMs;
  }

  /** `predecessor` is the member that the layout lists at this node's address. */
  #warnOfSpare(layout: Layout, predecessor: NodeId | undefined, member: Address): void {
    let message = `cluster ${layout.clusterId} is complete with its ${pluralize(layout.nodes.length, 'node')}; this node waits as a spare`;
    if (predecessor !== undefined) {
      const name = nodeName(predecessor);
      message += `; ${name} had this address, but its data directory is gone`;
      if (whyNoLearner(layout, predecessor, this.#options.protocols) === undefined) {
        message += `: restart with --replace ${name} to replace it, unless --data-dir is wrong or its volume is not mounted`;
      }
    }
    this.#ports.logger.warn(message);
    const command = `kvorum cluster add ${formatAddress(this.#options.address)} -s ${formatAddress(member)}`;
    this.#ports.logger.info(`to make this node a member, run: ${command}`, { event: 'spare.waiting' });
  }

  #onRedirect(address: Address, from: Address): void {
    const { contacts } = this.#local;
    // Ignore a redirect to the seed name: the sender is waiting too, and the name may resolve to any server.
    if (contacts.seedName !== undefined && isSameAddress(address, contacts.seedName)) return;
    if (!contacts.isOwn(address)) this.ask(address);
    else if (this.#local.state.type === 'joining') this.#warnOfCycle(from);
  }

  #warnOfCycle(from: Address): void {
    const { remedyForCircle } = this.#local.contacts;
    this.#obstacle = `this node and ${formatAddress(from)} are waiting for each other: ${remedyForCircle}`;
    if (!this.#hasWarnedOfCycle) this.#ports.logger.warn(this.#obstacle);
    this.#hasWarnedOfCycle = true;
  }

  #onDeferred(reason: string, from: Address): void {
    this.#obstacle = `${formatAddress(from)} cannot admit this node yet: ${reason}`;
    if (this.#lastDeferral !== reason) this.#ports.logger.warn(`${this.#obstacle}; retrying`);
    this.#lastDeferral = reason;
  }

  #onRejected(reason: string, from: Address): RetryMs {
    const message = `${formatAddress(from)} refused this node: ${reason}`;
    if (this.#mayTryOthers(from)) {
      this.#obstacle = message;
      // A node of another cluster has taken over the address of one of this cluster's nodes.
      this.#ports.logger.warn(`${message}; trying the other nodes`, { event: 'check-in.refused' });
      return this.#host.timings.checkInRetryMs;
    }
    this.#options.onRejected(message);
    return undefined;
  }

  /**
   * Whether this node may try other nodes after a rejection. A rejection by the node that `-s` names is final, unless
   * that node may have left the cluster since.
   */
  #mayTryOthers(from: Address): boolean {
    const { join } = this.#options;
    const { state } = this.#local;
    if (join === undefined || state.type === 'spare') return true;
    const members = this.#members();
    if (state.type !== 'member' && members.length === 0) return false;
    const mayHaveLeft = this.#layout()?.nodeIds !== undefined && !members.some((each) => isSameAddress(each, join));
    return mayHaveLeft || !isSameAddress(join, from);
  }
}

/**
 * Returns the error if the layout assigns the node a protocol that it lacks, or another one than `--protocol` names.
 */
export function protocolMismatch(
  layout: Layout,
  node: NodeId,
  { protocols, protocol }: Pick<NodeCoreOptions, 'protocols' | 'protocol'>,
): UnknownProtocol | OtherProtocol | undefined {
  return unknownProtocol(layout, node, protocols) ?? otherProtocol(protocolOf(layout), protocol);
}
