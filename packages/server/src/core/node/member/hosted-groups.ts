/**
 * A running member, as the rest of its node sees it. The work and the state are in its components: member-components.ts
 * creates them, and this class calls their hooks. docs/internals/architecture.md describes the data path.
 */
import type { Address, CheckInState, GroupId, Layout, NodeId, NodeLayout } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { needsRaise, pluralize } from '@kvorum/common/internal';
import type { Member } from '../../cluster/membership/member.ts';
import type { Heartbeats } from '../../cluster/peers/heartbeats.ts';
import type { HeartbeatReplies } from '../../cluster/peers/liveness.ts';
import type { WatchHub } from '../../features/watch/watch-hub.ts';
import { removalOf } from '../../layout/roster.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { Exports } from '../../features/exports/exports.ts';
import type { Router } from '../../requests/router.ts';
import { GroupLimits } from '../../support/group-limits.ts';
import { fitToVolume } from '../../storage/fit-to-volume.ts';
import type { HostOptions, HostPorts } from './host-options.ts';
import { LayoutApplier } from './layout-applier.ts';
import type { MemberComponents } from './member-components.ts';
import { wireComponents } from './member-components.ts';
import type { NodeLoop } from './node-loop.ts';
import { PeerDispatcher } from './peer-dispatch.ts';
import { ReplicaEvents } from './replica-events.ts';
import { ReplicaFactory } from './replica-factory.ts';
import { RoundDelivery } from './round-delivery.ts';
import type { Upcalls } from './wiring/wiring.ts';

interface Hooks {
  /** Does the component's periodic work. `replies` are the peers' answers in the round that has ended. */
  onHeartbeatRound?(replies: HeartbeatReplies): void;
  /** Cancels the component's timers, releases what it holds, and refuses the requests that wait in it. */
  stop?(): void;
}

export class HostedGroups implements Member {
  readonly self: NodeId;
  readonly router: Router;
  readonly exports: Exports;
  readonly watches: WatchHub;
  /** @internal */
  readonly components: MemberComponents;
  readonly #ports: HostPorts;
  readonly #options: HostOptions;
  readonly #dispatcher: PeerDispatcher;
  readonly #layoutApplier: LayoutApplier;
  readonly #hooked: readonly Hooks[];

  /**
   * Reads the logs and states of the groups. Throws CorruptRecord, UnknownFormat or UnknownProtocol if one is unusable.
   */
  constructor(ports: HostPorts, loop: NodeLoop, options: HostOptions) {
    const limits = new GroupLimits(options.settings.limits, { partitions: () => this.layout.groups.length - 1 });
    const settings = fitToVolume(options.settings, ports.logStorage.space, () => limits.allShares);
    this.self = options.self;
    this.#ports = ports;
    this.#options = { ...options, settings };
    const upcalls: Upcalls = {
      onHeartbeatRound: (replies) => this.#onHeartbeatRound(replies),
      sendToLeader: (request, waiter) => this.router.submitInternal(request, waiter),
      features: () => components.features,
      connect: (layout) => layoutApplier.connect(layout),
      onLayoutAdopted: (layout, former) => layoutApplier.onAdopted(layout, former),
      createReplica: (group) => factory.create(group),
      onReplicaClosed: (group) => events.onClosed(group),
    };
    const components = wireComponents({ ports, options: this.#options, loop, upcalls });
    const dispatcher = new PeerDispatcher(ports, this.#options, components);
    const layoutApplier = new LayoutApplier(ports, this.#options, components, dispatcher);
    const events = new ReplicaEvents(ports, this.#options, { ...components, dispatcher, layoutApplier });
    const factory = new ReplicaFactory(ports, this.#options, { ...components, events });
    this.components = components;
    this.router = components.router;
    this.exports = components.features.exports;
    this.watches = components.features.watches;
    this.#dispatcher = dispatcher;
    this.#layoutApplier = layoutApplier;
    this.#hooked = this.#inOrder();
    components.set.start();
  }

  /** Every component that has a hook, in the order of the calls. The comments name the orderings that matter. */
  #inOrder(): readonly Hooks[] {
    const { components } = this;
    return [
      // These stop first, so that no replica opens, no message arrives and no flush begins while the others stop.
      components.set,
      this.#dispatcher,
      components.heartbeats,
      components.flusher,

      // The disk is judged first, because most of what follows depends on the verdict.
      components.disk,
      components.diskSpeed,
      components.rebuildGuard,
      components.applyPause, // After `rebuildGuard`, whose obstacle ends the pause.

      // After the disk's components, since a round with a disk fault is not quiet. Before all that skip quiet rounds.
      components.quietRounds,
      components.diskStallLog,
      components.complaints,

      new RoundDelivery(components, this.#options.measures.leaderless),
      components.balancer,
      components.layouts,
      components.raise,
      components.router,
      components.sharedTicks,
      components.delayNotice, // After the delivery and `router`, which find the delays.

      components.sender,
      components.receiver,
      components.readScheduler,
      components.features,
      components.learning,
      this.#layoutApplier,
    ];
  }

  get layout(): Layout {
    return this.components.layouts.current;
  }

  get replicas(): ReadonlyMap<GroupId, GroupReplica> {
    return this.components.set.replicas;
  }

  /** Whether the disk holds data of a group that this node no longer hosts. */
  get hasLeftovers(): boolean {
    return this.components.set.hasLeftovers;
  }

  get heartbeats(): Pick<Heartbeats, 'need' | 'silentForMs' | 'answerOf' | 'incarnationOf'> {
    return this.components.heartbeats;
  }

  get shadows(): Member['shadows'] {
    return this.components.features.splits;
  }

  get heartbeatDelayMs(): number {
    return this.components.heartbeats.delayMs;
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
      !needsRaise(this.layout) &&
      this.layout.groups.every(({ id, members }) => this.replicas.has(id) || !members.includes(this.self)) &&
      [...this.replicas.values()].every(
        (replica) =>
          (replica.healthy && !this.components.disk.leadsReadOnly(replica)) || !replica.members.includes(this.self),
      )
    );
  }

  /** Whether the disk is full, or a WAL write has been pending so long that this node steps down as leader. */
  get isDiskStalled(): boolean {
    return this.components.disk.isStalled;
  }

  /** The size so far of the snapshot that this node is receiving for the group, if any. */
  copiedBytesOf(group: GroupId): number | undefined {
    return this.components.receiver.receivedBytesOf(group);
  }

  suspects(node: NodeId): boolean {
    return this.components.heartbeats.suspects.has(node);
  }

  /** Whether the node is this one, or has answered a heartbeat and is not suspected. */
  answers(node: NodeId): boolean {
    return this.components.liveness.answers(node);
  }

  /** For how long the node has been suspected; 0 while it is not. */
  missedForMs(node: NodeId): number {
    return this.components.heartbeats.missedForMs(node);
  }

  start(): void {
    const { clusterId, nodes, groups, nodeIds } = this.layout;
    this.#layoutApplier.connect(this.layout);
    const size = `${pluralize(nodes.length, 'node')}, ${pluralize(groups.length - 1, 'partition')}`;
    const outside = removalOf(this.layout, this.#options.instance) === 'dead' ? 'waits as a spare' : 'can be stopped';
    const role = this.isNamed
      ? `this is ${nodeName(this.self)}`
      : `${nodeName(this.self)} was removed, and this server ${outside}`;
    this.#ports.logger.info(`cluster ${clusterId} ${nodeIds === undefined ? 'is formed:' : 'has'} ${size}; ${role}`);
    this.components.heartbeats.start(this.#ports.random);
  }

  stop(): void {
    for (const component of this.#hooked) component.stop?.();
  }

  /** Stops and closes the replicas, so that another instance can use the ports. */
  close(): void {
    this.stop();
    this.router.close();
    this.components.set.closeAll();
  }

  /** Closes the replicas and deletes the data of all groups. */
  wipe(done: () => void): void {
    this.close();
    this.components.set.wipe(done);
  }

  /** Transfers leadership before a shutdown. Calls back at the end of a heartbeat round with no transfer in flight. */
  handOver(done: () => void): void {
    this.components.balancer.handOver(done);
  }

  /** Serves the watches, logs the group events of the turn, and renews the budgets. */
  endTurn(): void {
    const { turnListeners, readScheduler, workBudget } = this.components;
    for (const listener of turnListeners) listener.endTurn();
    readScheduler.endTurn();
    workBudget.endTurn();
  }

  /** Calls back once everything applied so far is on disk. */
  flush(done: () => void): void {
    this.components.flusher.flushAll(done);
  }

  /** Adopts a newer layout, and updates addresses, peers and replicas to match. */
  adoptLayout(layout: Layout): void {
    this.components.layouts.adopt(layout);
  }

  /** Proposes a layout of the next epoch. A concurrent change makes the proposal fail. */
  proposeLayout(next: Layout): void {
    this.components.layouts.propose(next);
  }

  /** Proposes the address of a member, if the layout has another one. */
  noteAddress(instance: string, address: Address): void {
    this.components.layouts.noteAddress(instance, address);
  }

  /** Proposes that `next` replace a member that lost its data. Returns the refusal if that is unsafe. */
  replaceNode(lost: NodeId, next: Omit<NodeLayout, 'id'>): CheckInState | undefined {
    return this.components.layouts.replaceNode(lost, next);
  }

  #onHeartbeatRound(replies: HeartbeatReplies): void {
    this.#options.peerCommits.save();
    for (const component of this.#hooked) component.onHeartbeatRound?.(replies);
    // These belong to the node, and outlive the member.
    this.#options.control?.onHeartbeatRound();
    this.#options.access?.onHeartbeatRound();
    this.#options.redis?.()?.update();
  }
}
