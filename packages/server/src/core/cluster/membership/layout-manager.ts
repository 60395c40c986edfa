/**
 * A member's copy of the cluster layout. Validates and adopts newer layouts, and proposes changes to the metadata
 * group: a new address, a replacement node or a higher cluster version.
 *
 * State: the current layout, and the addresses that members have reported since. Invariants: the layout's cluster id is
 * fixed; its epoch only grows; its cluster version never falls; only splits change its partitions; no hosted group
 * changes its protocol. Every proposal is a compare-and-swap on the layout that it was derived from.
 */
import type {
  Address,
  CheckInState,
  GroupId,
  GroupRequest,
  Layout,
  Logger,
  NodeId,
  NodeLayout,
  PeerTransport,
  Settings,
} from '@kvorum/common';
import { clusterVersionOf, formatAddress, isSameAddress, METADATA_GROUP, nodeName } from '@kvorum/common';
import { majorityOf } from '@kvorum/consensus';
import { applyChange } from '../../layout/apply-change.ts';
import { undoesSplit } from '../../layout/recover.ts';
import { layoutChange, storedLayout } from '../../layout/replicated-layout.ts';
import { keepsSplits } from '../../layout/split.ts';
import type { Waiter } from '../../messages/waiter.ts';
import { mark } from '../../support/marks.ts';
import type { Heartbeats } from '../peers/heartbeats.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { ProtocolTable } from '../../replication/replication-protocol.ts';
import { unknownProtocol } from '../../replication/replication-protocol.ts';
import { whyTooOld } from '../../layout/cluster-version.ts';
import { groupsOf, moveNode, replaceNode } from './formation.ts';
import { whyNoLearner } from './lost-data.ts';

interface LayoutPorts {
  readonly logger: Logger;
  readonly transport: PeerTransport;
}

interface LayoutOptions {
  readonly self: NodeId;
  readonly instance: string;
  /** The current address of this node. The layout may still hold an older one. */
  readonly address: Address;
  readonly layout: Layout;
  readonly protocols: ProtocolTable;
  readonly settings: Settings;
  readonly onUndoneSplit: (reason: string) => void;
}

export interface LayoutHost {
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly heartbeats: Pick<Heartbeats, 'need' | 'missedForMs'>;
  /** Whether the node, which may be this one, is up and has caught up. */
  isUpToDate(node: NodeId): boolean;
  /** Submits a request to the metadata group. */
  submit(request: GroupRequest, waiter: Waiter): void;
  /** Points the transport at the layout's addresses. */
  connect(layout: Layout): void;
  /** The current layout has changed. */
  onAdopted(layout: Layout, former: Layout): void;
}

/** A larger jump of the epoch indicates corruption or a foreign program. */
const EPOCH_LEAP_MAX = 2 ** 32;

const UNDONE_SPLIT =
  '"kvorum cluster recover" has given this node up, and the survivors did not know of its last split. ' +
  'Keep its data directory if you need the writes that they lack, and start the server with an empty --data-dir';

export class LayoutManager {
  readonly #ports: LayoutPorts;
  readonly #options: LayoutOptions;
  readonly #host: LayoutHost;
  #layout: Layout;
  /** The current layout with every reported address. The metadata group may be reachable only at one of them. */
  #reported: Layout;
  /** Whether a proposal has gone without a result since the last heartbeat round. */
  #wasRefused = false;

  constructor(ports: LayoutPorts, options: LayoutOptions, host: LayoutHost) {
    this.#ports = ports;
    this.#options = options;
    this.#host = host;
    this.#layout = options.layout;
    this.#reported = options.layout;
  }

  get current(): Layout {
    return this.#layout;
  }

  /** Adopts the layout if it is a newer, valid layout of this cluster. */
  adopt(layout: Layout): void {
    if (layout.epoch <= this.#layout.epoch || layout.clusterId !== this.#layout.clusterId) return;
    // The node can neither adopt such a layout, nor go on serving beside the recovered cluster.
    if (undoesSplit(layout, this.#layout)) return this.#options.onUndoneSplit(UNDONE_SPLIT);
    const problem = this.#whyInvalid(layout);
    if (problem !== undefined) {
      this.#ports.logger.error(`rejected the layout of epoch ${layout.epoch}: ${problem}`, { event: 'layout.refused' });
      return;
    }
    const former = this.#layout;
    this.#layout = layout;
    this.#reported = layout;
    this.#host.onAdopted(layout, former);
  }

  /**
   * Proposes a layout of the next epoch. A concurrent change makes the proposal fail, so the caller retries until it
   * takes effect.
   */
  propose(next: Layout): void {
    this.#submit(layoutChange(next, this.#layout));
  }

  onLeadingMetadata(): void {
    // The first leader stores the bootstrap layout in the replicated state.
    if (this.#replicatedLayout() === undefined) this.#submit(layoutChange(this.#layout, undefined));
    // There may be no other node to propose this node's address.
    this.noteAddress(this.#options.instance, this.#options.address);
  }

  /** A leader that lacks a quorum for a moment refuses its own first proposals, and no other node repeats those. */
  onHeartbeatRound(): void {
    if (!this.#wasRefused) return;
    this.#wasRefused = false;
    if (this.#host.replicas.get(METADATA_GROUP)?.serves === true) this.onLeadingMetadata();
  }

  onMetadataApplied(): void {
    const layout = this.#replicatedLayout();
    if (layout !== undefined) this.adopt(layout);
  }

  /** Proposes the address of a member, if the layout has another one. */
  noteAddress(instance: string, address: Address): void {
    const node = this.#layout.nodes.find((entry) => entry.instance === instance);
    const moved = node && moveNode(this.#layout, node.id, address);
    if (node === undefined || moved === undefined) return;
    // The request may come from a copy of the node. The transport decides which process is the node.
    const isSelf = node.id === this.#options.self;
    const holder = isSelf ? this.#options.address : this.#ports.transport.linkedAddressOf?.(node.id);
    if (holder !== undefined && !isSameAddress(holder, address)) return;
    mark('layout-moved');
    const reported = moveNode(this.#reported, node.id, address);
    if (reported !== undefined) {
      this.#reported = reported;
      this.#ports.logger.info(`${nodeName(node.id)} listens at ${formatAddress(address)} now`);
    }
    // This node reconnects at once; the others learn the address from the metadata group.
    this.#host.connect(this.#reported);
    this.propose(moved);
  }

  /**
   * Proposes that `next` replace a member that lost its data. Returns the refusal if that is unsafe, now or
   * permanently.
   */
  replaceNode(lost: NodeId, next: Omit<NodeLayout, 'id'>): CheckInState | undefined {
    const { heartbeats } = this.#host;
    const layout = this.#layout;
    const name = nodeName(lost);
    if (!layout.nodes.some(({ id }) => id === lost)) {
      const present = layout.nodes.map(({ id }) => nodeName(id)).join(', ');
      return { type: 'rejected', reason: `cluster ${layout.clusterId} has no node ${name}; it has ${present}` };
    }
    const obstacle = whyNoLearner(layout, lost, this.#options.protocols);
    if (obstacle !== undefined) return { type: 'rejected', reason: `${name} cannot be replaced: ${obstacle}` };
    for (const member of groupsOf(layout, lost).flatMap(({ members }) => members)) heartbeats.need(member);
    // A node that is briefly paused must not be replaced.
    const { lostAfterMs } = this.#options.settings.timings;
    if (heartbeats.missedForMs(lost) < lostAfterMs) {
      const reason = `${name} was reachable recently, and can be replaced only after ${lostAfterMs / 1000} s without a heartbeat`;
      return { type: 'not-yet', reason };
    }
    const missing = this.#missingForQuorum(lost)?.map(nodeName).join(', ');
    if (missing !== undefined) {
      const reason =
        `replacing ${name} needs an up-to-date quorum in each of its groups; waiting for ${missing}; ` +
        'if their data is lost too, run "kvorum cluster recover"';
      return { type: 'not-yet', reason };
    }
    if (layout.nodeIds !== undefined) return this.#replaceByMoves(lost, next);
    const replaced = replaceNode(layout, lost, next);
    if (replaced !== undefined) this.propose(replaced);
    return undefined;
  }

  #submit(request: GroupRequest): void {
    this.#host.submit(request, {
      reply: ({ type }) => {
        if (type !== 'results') this.#wasRefused = true;
      },
    });
  }

  /**
   * Once groups may have moved, their logs are the authority on their members, so the layout cannot simply swap the
   * ids.
   */
  #replaceByMoves(node: NodeId, spare: Omit<NodeLayout, 'id'>): CheckInState | undefined {
    const isDown = (id: NodeId): boolean => this.#host.heartbeats.missedForMs(id) > 0;
    const result = applyChange(this.#layout, { type: 'replace', node, spare }, { isDown });
    if ('refusal' in result) return { type: 'not-yet', reason: result.refusal.message };
    if (result.layout !== this.#layout) this.propose(result.layout);
    return undefined;
  }

  /**
   * Finds a group of the lost node that lacks an up-to-date quorum, and returns its members that are down or catching
   * up.
   */
  #missingForQuorum(lost: NodeId): readonly NodeId[] | undefined {
    for (const { members } of groupsOf(this.#layout, lost)) {
      const missing = members.filter((member) => member !== lost && !this.#host.isUpToDate(member));
      if (members.length - 1 - missing.length < majorityOf(members.length)) return missing;
    }
    return undefined;
  }

  #whyInvalid(layout: Layout): string | undefined {
    const { self, instance, protocols } = this.#options;
    if (layout.epoch > this.#layout.epoch + EPOCH_LEAP_MAX) return 'its epoch is implausibly high';
    if (highestNumberIn(layout) > highestNumberIn(this.#layout) + EPOCH_LEAP_MAX)
      return 'a node ID or configuration number is implausibly high';
    if (layout.nodes.some(({ id }) => id > (layout.nodeIds?.last ?? id))) return 'it would assign a node ID twice';
    if (layout.routing !== this.#layout.routing || !keepsSplits(layout, this.#layout))
      return 'it changes the partitioning of the keys';
    if (layout.nodes.some((node) => node.id === self && node.instance !== instance))
      return "it gives this node's ID to another data directory";
    if (clusterVersionOf(layout) < clusterVersionOf(this.#layout)) return 'it lowers the cluster version';
    const unsupported = whyTooOld(clusterVersionOf(layout)) ?? unknownProtocol(layout, self, protocols)?.message;
    if (unsupported !== undefined) return unsupported;
    // No protocol can read the log of another.
    const changed = groupsOf(layout, self).find(
      ({ id, protocol }) => (this.#host.replicas.get(id)?.protocol.name ?? protocol) !== protocol,
    );
    return changed && `it changes the protocol of group ${changed.id} to ${changed.protocol}, which is not supported`;
  }

  /** The layout in the applied state of this node's metadata replica, if there is one. */
  #replicatedLayout(): Layout | undefined {
    return storedLayout(this.#host.replicas.get(METADATA_GROUP)?.applied);
  }
}

/** The highest node ID or configuration number in the layout. Later layouts count up from it. */
function highestNumberIn({ nodes, groups, nodeIds }: Layout): number {
  return Math.max(nodeIds?.last ?? 0, ...nodes.map(({ id }) => id), ...groups.map((group) => group.configuration ?? 0));
}
