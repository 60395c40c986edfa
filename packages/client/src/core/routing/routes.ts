/**
 * Chooses the node for each request to a group, from the cached layout, the records of the nodes and their links. It
 * owns those three, and keeps them in step when the layout changes.
 */
import type { Address, GroupId, Layout, NodeId } from '@kvorum/common';
import { hasLeader, isSameAddress, KvorumError } from '@kvorum/common';
import { needsRaise } from '@kvorum/common/internal';
import type { LinkHost, NodeLink } from '../links/node-link.ts';
import type { GroupChannel } from '../state/group-channel.ts';
import type { ClientPorts } from './client-ports.ts';
import type { Denial } from './denial.ts';
import { denialOf } from './denial.ts';
import { Detours } from './detours.ts';
import { KnownNodes } from './known-nodes.ts';
import { Latencies } from './latencies.ts';
import type { LayoutListener } from './layout-cache.ts';
import { LayoutCache } from './layout-cache.ts';
import type { ConnectionEvent } from './link-pool.ts';
import { LinkPool } from './link-pool.ts';

export interface RoutesHost extends LayoutListener, Pick<LinkHost, 'atEndOfTurn'> {
  onEvent(event: ConnectionEvent): void;
}

export interface Target {
  readonly link: NodeLink;
  readonly node: NodeId;
  /** Asks the node to forward the request if it does not lead the group. */
  readonly forward: boolean;
}

/**
 * The state that selects the node for a request to a group: the known leader, or else the rotation among the members.
 */
export type Aim = Pick<GroupChannel, 'group' | 'leader' | 'rotation'>;

export class Routes {
  readonly nodes = new KnownNodes();
  readonly links: LinkPool;
  readonly layouts: LayoutCache;
  /** The latencies of the reads that any member may serve. */
  readonly latencies: Latencies;
  /** @internal */
  readonly detours: Detours;
  readonly #ports: ClientPorts;
  readonly #seeds: readonly Address[];
  #isClusterTooOld = false;

  constructor(ports: ClientPorts, seeds: readonly Address[], host: RoutesHost) {
    this.#ports = ports;
    this.#seeds = seeds;
    this.latencies = new Latencies(ports.timings, this.nodes);
    this.detours = new Detours(ports, this.nodes);
    this.links = new LinkPool(ports, seeds, {
      layout: () => this.layout,
      atEndOfTurn: host.atEndOfTurn,
      isClusterTooOld: () => this.#isClusterTooOld,
      onEvent: (event) => host.onEvent(event),
      onConnected: (link) => {
        // A distant seed opens after the search for the first layout has moved on.
        if (this.layout === undefined && link.isIdle) this.layouts.fetchFrom(link.address);
      },
      // The node may come back somewhere else, or have done so already.
      onDown: () => this.refresh(),
      onReplaced: () => this.nodes.forgetLinks(),
      onEpoch: (address, epoch) => {
        if (epoch > (this.layout?.epoch ?? Infinity)) this.layouts.fetchFrom(address);
      },
    });
    this.layouts = new LayoutCache(ports, seeds, this.links, host, (layout, former) => {
      this.#isClusterTooOld = needsRaise(layout);
      this.nodes.onLayout(layout);
      this.links.onLayout(former);
      host.onEvent({ type: 'layout', layout });
    });
  }

  get layout(): Layout | undefined {
    return this.layouts.layout;
  }

  /** Looks for a newer layout. */
  refresh(): void {
    this.layouts.refresh();
  }

  /** Set while the cluster refuses the client's credentials. Undefined before the first layout. */
  get denial(): Denial | undefined {
    if (this.layout === undefined) return undefined;
    for (const { link } of this.nodes.values()) if (link?.connected === true) return undefined;
    const known = (address: Address) => this.links.find(address) ?? { failedDial: undefined };
    return denialOf(
      this.layout.nodes.map(({ address }) => known(address)),
      this.#seeds.map(known),
    );
  }

  close(): void {
    this.layouts.close();
    this.links.close();
  }

  /** Nodes that are silent for longer than usual, or whose connections lag. */
  overdueNodes(): readonly Pick<Target, 'link' | 'node'>[] {
    return [...this.nodes.values()].flatMap(({ id, link }) => (link?.isLate === true ? { node: id, link } : []));
  }

  /** Asks a node whose streams are silent for the layout, and closes the connection if nothing at all comes back. */
  checkConnection(node: NodeId): void {
    const [known, link] = [this.nodes.get(node), this.#nodeLink(node)];
    if (known === undefined || !link.connected || known.checkedLink === link) return;
    known.checkedLink = link;
    // The margin covers the wait for the end of the turn, when the request leaves.
    this.links.askOver(link, { type: 'layout' }, link.patienceMs + this.#ports.timings.sweepMs, (reply) => {
      if (known.checkedLink === link) known.checkedLink = undefined;
      if (reply instanceof KvorumError) this.#ports.clock.defer(() => this.links.giveUpSilentNodes());
      else this.layouts.adopt(link.address, reply);
    });
  }

  /** False after a failure, until a probe has found the node again. */
  isReachable(node: NodeId): boolean {
    this.#probe(node);
    return !this.#nodeUnreachable(node);
  }

  /**
   * The initial rotation: the preferred leader, or a random member under a leaderless protocol, so that clients spread
   * out.
   */
  firstRotation(group: GroupId): number {
    return this.isLed(group) ? 0 : this.#ports.random.nextUint32();
  }

  /** Whether the group's protocol has a leader. True while the layout is unknown. */
  isLed(group: GroupId): boolean {
    const protocol = this.layout?.groups[group]?.protocol;
    return protocol === undefined || hasLeader(protocol);
  }

  /**
   * Chooses the leader if it is known and reachable; otherwise a member, which may forward the request; otherwise any
   * node. If no node is reachable, it returns an error and probes them all, so that a request does not wait on one node
   * while another comes back sooner.
   */
  target(aim: Aim): Target | KvorumError {
    if (this.layouts.ageMs > this.#ports.timings.layoutAgeMsMax) this.refresh();
    const layout = this.layout;
    const members = layout?.groups[aim.group]?.members ?? [];
    if (aim.leader !== 0 && !this.#nodeUnreachable(aim.leader)) {
      return { link: this.#nodeLink(aim.leader), node: aim.leader, forward: false };
    }
    const others = layout?.nodes.map((node) => node.id).filter((id) => !members.includes(id)) ?? [];
    const candidates = [...rotate(members, aim.rotation), ...rotate(others, aim.rotation)];
    for (const id of candidates) this.#probe(id);
    const node = candidates.find((id) => !this.#nodeUnreachable(id));
    if (node === undefined) {
      this.refresh();
      for (const id of candidates) this.#nodeLink(id).probe(true);
      return new KvorumError('unavailable', this.#nodeLink(candidates[0] ?? 0).trouble ?? 'no node is reachable');
    }
    // If this client cannot reach some member, the chosen node may still reach it, so it is asked to forward the
    // request.
    const forward = others.includes(node) || members.some((id) => this.#nodeUnreachable(id));
    return { link: this.#nodeLink(node), node, forward };
  }

  /**
   * Chooses the member for reads that need no leader. It keeps the same one, or a local one, unless another is much
   * faster.
   */
  readerOf(channel: GroupChannel, nowMs: number): Target | KvorumError {
    const members = this.layout?.groups[channel.group]?.members ?? [];
    const stays = members.includes(channel.reader) && !this.#nodeUnreachable(channel.reader);
    if (stays && nowMs < channel.readerEndsMs) return this.reader(channel.reader);
    // Unreachable members may be back.
    for (const id of members) this.#probe(id);
    const inReach = members.filter((id) => !this.#nodeUnreachable(id));
    if (inReach.length === 0) return this.target(channel);
    const hasFailed = !stays && channel.readerEndsMs > 0;
    channel.readerEndsMs = nowMs + this.#ports.timings.readerMsMax;
    // One read measures the latency of a member that has not been asked recently.
    const unknown = stays ? inReach.find((id) => !this.latencies.isKnown(id, nowMs)) : undefined;
    if (unknown !== undefined) return this.reader(unknown);
    const draw = (below: number): number => this.#ports.random.nextUint32() % below;
    // The reader that has just failed may be the local member.
    const localAddress = hasFailed ? undefined : this.#ports.dialer.localAddress;
    const local = localAddress && this.layout?.nodes.find(({ address }) => isSameAddress(address, localAddress))?.id;
    channel.reader = this.latencies.choose(inReach, inReach.find((id) => id === local) ?? channel.reader, draw);
    return this.reader(channel.reader);
  }

  /** Returns the group's members other than `asked`, reachable or not. */
  otherMembersOf({ group }: Pick<GroupChannel, 'group'>, asked: NodeLink | undefined): Target[] {
    const members = this.layout?.groups[group]?.members ?? [];
    return members.map((node) => this.reader(node)).filter(({ link }) => link !== asked);
  }

  /** Returns a reachable member other than `asked`, if possible one that is not overdue; undefined if there is none. */
  otherReaderOf(channel: Pick<GroupChannel, 'group'>, asked: NodeLink | undefined): Target | undefined {
    const members = this.otherMembersOf(channel, asked);
    for (const { link } of members) link.probe();
    const others = members.filter(({ link, node }) => link.trouble === undefined && !this.detours.has(node));
    const responsive = others.filter(({ link }) => !link.isOverdue);
    const choices = responsive.length > 0 ? responsive : others;
    return choices[this.#ports.random.nextUint32() % choices.length];
  }

  /** Returns the target for a read from `node`, reachable or not. */
  reader(node: NodeId): Target {
    return { link: this.#nodeLink(node), node, forward: false };
  }

  /** Handles a `not-leader` from `node`. `hint` is the leader that it named, or 0 for none. */
  followHint(aim: Aim, node: NodeId, hint: NodeId): void {
    if (hint !== 0 && hint !== node && !this.#nodeUnreachable(hint)) aim.leader = hint;
    else if (aim.leader === node) aim.leader = 0;
  }

  #probe(node: NodeId): void {
    const link = this.#nodeLink(node);
    link.probe();
    this.detours.probe(node, link);
  }

  #nodeUnreachable(node: NodeId): boolean {
    const known = this.nodes.get(node);
    if (known === undefined) {
      // A server has named a node that is newer than the cached layout.
      this.refresh();
      return true;
    }
    if (known.isSuperseded || (known.detour !== undefined && this.detours.has(node))) return true;
    return this.#nodeLink(node).trouble !== undefined;
  }

  #nodeLink(node: NodeId): NodeLink {
    const known = this.nodes.get(node);
    if (known === undefined) return this.links.linkTo(this.#seeds[0] as Address);
    if (known.link === undefined || this.#ports.dialer.hasFixedPort === true)
      known.link = this.links.linkTo(known.address);
    return known.link;
  }
}

function rotate<T>(items: readonly T[], by: number): T[] {
  const start = items.length === 0 ? 0 : by % items.length;
  return [...items.slice(start), ...items.slice(0, start)];
}
