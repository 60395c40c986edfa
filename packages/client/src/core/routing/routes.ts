/**
 * Where requests go: the cached layout, one link per node, and the choice of a node for each group.
 *
 * Invariants: the layout's epoch only grows; at most one refresh and one request to a particular node are in flight for
 * it; the link to a node that leaves the layout is closed once it is idle.
 */
import type { Address, Clock, Dialer, GroupId, Layout, NodeId, Random, ReplyBody, RequestBody } from '@kvorum/common';
import { formatAddress, hasLeader, isSameAddress, KvorumError } from '@kvorum/common';
import type { Denial } from './denial.ts';
import { denialOf } from './denial.ts';
import { Detours } from './detours.ts';
import type { GroupChannel } from '../state/group-channel.ts';
import { Latencies } from './latencies.ts';
import { mark } from '../marks.ts';
import { NodeDialer } from '../links/node-dialer.ts';
import type { LinkHost } from '../links/node-link.ts';
import { NodeLink } from '../links/node-link.ts';
import { backoffMs } from '../steps/retry.ts';
import type { ClientTimings } from '../timings.ts';

export interface ClientPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly dialer: Dialer;
  readonly timings: ClientTimings;
}

/** An event of `status()`: a connection opened or closed, or the client received a new layout. */
export type ConnectionEvent =
  | { readonly type: 'connected'; readonly address: Address }
  | { readonly type: 'disconnected'; readonly address: Address; readonly reason: string }
  | { readonly type: 'layout'; readonly layout: Layout };

export interface RoutesHost extends Pick<LinkHost, 'atEndOfTurn'> {
  onEvent(event: ConnectionEvent): void;
  /** Reports why an attempt to fetch the layout has failed. */
  onTrouble(trouble: string): void;
  onLayout(layout: Layout): void;
  /** Every node that answers belongs to a different cluster than the one that this client knows. */
  onForeign(what: string): void;
  /** Whether any caller is waiting for the first layout. */
  isAwaited(): boolean;
}

export interface Target {
  readonly link: NodeLink;
  readonly node: NodeId;
  /** Asks the node to forward the request if it does not lead the group. */
  readonly forward: boolean;
}

/** The pause before a request is sent again. */
export function resendDelayMs({ random, timings }: ClientPorts, attempts: number, hintMs?: number): number {
  return backoffMs(random, { pauseMsMin: timings.backoffMsMin, pauseMsMax: timings.backoffMsMax }, attempts, hintMs);
}

/**
 * The state that selects the node for a request to a group: the known leader, or else the rotation among the members.
 */
export type Aim = Pick<GroupChannel, 'group' | 'leader' | 'rotation'>;

type OnReply = (reply: ReplyBody | KvorumError) => void;

const doNothing = (): void => undefined;

export class Routes {
  readonly #ports: ClientPorts;
  readonly #seeds: readonly Address[];
  readonly #host: RoutesHost;
  /** The latencies of the reads that any member may serve. */
  readonly latencies: Latencies;
  /** @internal */
  readonly detours: Detours;
  readonly #dialer: NodeDialer;
  readonly #links = new Map<string, NodeLink>();
  /** Links that take no new requests, and are closed once they are idle. */
  readonly #draining = new Set<NodeLink>();
  /** Links on which `checkConnection` waits for an answer. */
  readonly #checking = new Set<NodeLink>();
  /** Addresses that were last reported as connected. */
  readonly #connected = new Set<string>();
  /** The links of the layout's nodes by id. */
  readonly #nodeLinks = new Map<NodeId, NodeLink>();
  /** Nodes whose address a later node of the layout has taken over. */
  #superseded: ReadonlySet<NodeId> = new Set();
  #layout: Layout | undefined;
  /** The addresses at which another cluster has answered since this client's cluster last did. */
  #foreign: { readonly what: string; readonly sinceMs: number; readonly at: Set<string> } | undefined;
  #refreshing = false;
  #fetching = false;
  /** When a node last returned the layout. */
  #layoutMs = 0;
  /** Selects the next address to ask for the layout, round-robin. */
  #addressRotation = 0;
  #nearestConnectMs = 0;
  #closed = false;

  constructor(ports: ClientPorts, seeds: readonly Address[], host: RoutesHost) {
    this.#ports = ports;
    this.latencies = new Latencies(ports.timings);
    this.detours = new Detours(ports);
    this.#seeds = seeds;
    this.#host = host;
    this.#dialer = new NodeDialer(ports, seeds, {
      layout: () => this.#layout,
      onDirectPath: (address) => this.#replaceLink(address),
    });
  }

  get layout(): Layout | undefined {
    return this.#layout;
  }

  /** Set while the cluster refuses the client's credentials. Undefined before the first layout. */
  get denial(): Denial | undefined {
    if (this.#layout === undefined) return undefined;
    for (const link of this.#nodeLinks.values()) if (link.connected) return undefined;
    const known = (address: Address) => this.#links.get(formatAddress(address)) ?? { failedDial: undefined };
    return denialOf(
      this.#layout.nodes.map(({ address }) => known(address)),
      this.#seeds.map(known),
    );
  }

  close(): void {
    this.#closed = true;
    for (const link of [...this.#links.values(), ...this.#draining]) link.close();
  }

  /**
   * Asks one node directly. `done` gets its reply, or an error if none arrives in time. The error's outcome is unknown
   * if the request was sent.
   */
  ask(address: Address, body: RequestBody, timeoutMs: number, done: OnReply): void {
    if (this.#closed) {
      done(new KvorumError('closed', 'the client is closed'));
      return;
    }
    const deadlineMs = this.#ports.clock.monotonicMs() + timeoutMs;
    const link = this.#linkTo(address);
    this.#askOver(link, body, timeoutMs, (reply) => {
      // These two questions change nothing, and their answers name the node and cluster that gave them.
      const isHarmless = body.type === 'layout' || body.type === 'status';
      const leftMs = deadlineMs - this.#ports.clock.monotonicMs();
      if (!(reply instanceof KvorumError && isHarmless) || this.#closed) done(reply);
      else if (this.#dialer.leadsToWrongNode(address)) this.#askAnyNodeAt(address, body, leftMs, done);
      // The connect timeout must not cut the caller's timeout short.
      else if (link.hasOverdueDial && link.failedDial?.hasTimedOut && leftMs > this.#ports.timings.sweepMs)
        this.ask(address, body, leftMs, done);
      else done(reply);
    });
  }

  /** How long a reply from the address may take, given its distance. */
  patienceMs(address: Address): number {
    return this.#linkTo(address).patienceMs;
  }

  /** When any connection last made progress on a slow link. */
  get advancedMs(): number {
    return Math.max(...[...this.#links.values()].map((link) => link.advancedMs()));
  }

  /**
   * Asks whichever node answers at the address, over a separate connection that does not verify the node's identity.
   */
  #askAnyNodeAt(address: Address, body: RequestBody, timeoutMs: number, done: OnReply): void {
    const link = new NodeLink(address, this.#ports, {
      atEndOfTurn: (flush) => this.#host.atEndOfTurn(flush),
      onConnected: doNothing,
      onDisconnected: doNothing,
      onUnreachable: doNothing,
    });
    this.#askOver(link, body, Math.max(timeoutMs, 0), done);
    this.#drain(link);
  }

  #askOver(link: NodeLink, body: RequestBody, timeoutMs: number, done: OnReply): void {
    const pending = link.request(body, (answer) => {
      cancelTimer();
      if (answer.type === 'reply') return done(answer.body);
      const code = link.failedDial?.denial === undefined ? 'unavailable' : 'unauthenticated';
      done(new KvorumError(code, answer.reason, { outcome: answer.sent ? 'unknown' : 'not-applied' }));
    });
    const cancelTimer = this.#ports.clock.setTimer(timeoutMs, () => {
      pending.cancel();
      const outcome = pending.sent ? 'unknown' : 'not-applied';
      done(new KvorumError('unavailable', `${formatAddress(link.address)}: timed out`, { outcome }));
    });
  }

  /** Nodes that are silent for longer than usual, or whose connections lag. */
  overdueNodes(): readonly Pick<Target, 'link' | 'node'>[] {
    return [...this.#nodeLinks].filter(([, link]) => link.isLate).map(([node, link]) => ({ node, link }));
  }

  /**
   * Closes the connections of nodes that have been silent for too long. All their requests are retried elsewhere,
   * however recent they are.
   */
  giveUpSilentNodes(): void {
    for (const link of [...this.#links.values(), ...this.#draining]) {
      if (link.silentForMs < link.patienceMs) continue;
      mark('silent-connection');
      link.suspect();
    }
  }

  /** Asks a node whose streams are silent for the layout, and closes the connection if nothing at all comes back. */
  checkConnection(node: NodeId): void {
    const link = this.#nodeLink(node);
    if (!link.connected || this.#checking.has(link)) return;
    this.#checking.add(link);
    // The margin covers the wait for the end of the turn, when the request leaves.
    this.#askOver(link, { type: 'layout' }, link.patienceMs + this.#ports.timings.sweepMs, (reply) => {
      this.#checking.delete(link);
      if (reply instanceof KvorumError) this.#ports.clock.defer(() => this.giveUpSilentNodes());
      else this.adopt(link.address, reply);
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
    const protocol = this.#layout?.groups[group]?.protocol;
    return protocol === undefined || hasLeader(protocol);
  }

  /**
   * Chooses the leader if it is known and reachable; otherwise a member, which may forward the request; otherwise any
   * node. If no node is reachable, it returns an error and probes them all, so that a request does not wait on one node
   * while another comes back sooner.
   */
  target(aim: Aim): Target | KvorumError {
    if (this.#ports.clock.monotonicMs() - this.#layoutMs > this.#ports.timings.layoutAgeMsMax) this.refresh();
    const layout = this.#layout;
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
    const members = this.#layout?.groups[channel.group]?.members ?? [];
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
    const local = localAddress && this.#layout?.nodes.find(({ address }) => isSameAddress(address, localAddress))?.id;
    channel.reader = this.latencies.choose(inReach, inReach.find((id) => id === local) ?? channel.reader, draw);
    return this.reader(channel.reader);
  }

  /** Returns the group's members other than `asked`, reachable or not. */
  otherMembersOf({ group }: Pick<GroupChannel, 'group'>, asked: NodeLink | undefined): Target[] {
    const members = this.#layout?.groups[group]?.members ?? [];
    return members.map((node) => this.reader(node)).filter(({ link }) => link !== asked);
  }

  /** Returns a reachable member other than `asked`; undefined if there is none. */
  otherReaderOf(channel: Pick<GroupChannel, 'group'>, asked: NodeLink | undefined): Target | undefined {
    const members = this.otherMembersOf(channel, asked);
    for (const { link } of members) link.probe();
    const others = members.filter(({ link, node }) => link.trouble === undefined && !this.detours.has(node));
    return others[this.#ports.random.nextUint32() % others.length];
  }

  /** Returns the target for a read from `node`, reachable or not. */
  reader(node: NodeId): Target {
    return { link: this.#nodeLink(node), node, forward: false };
  }

  #probe(node: NodeId): void {
    const link = this.#nodeLink(node);
    link.probe();
    this.detours.probe(node, link);
  }

  #nodeUnreachable(node: NodeId): boolean {
    if (this.#superseded.has(node) || this.detours.has(node)) return true;
    if (this.#nodeLinks.has(node) || this.#layout?.nodes.some(({ id }) => id === node) === true)
      return this.#nodeLink(node).trouble !== undefined;
    // A server has named a node that is newer than the cached layout.
    this.refresh();
    return true;
  }

  #nodeLink(node: NodeId): NodeLink {
    let link = this.#nodeLinks.get(node);
    if (link === undefined || this.#ports.dialer.hasFixedPort === true) {
      const address = this.#layout?.nodes.find((entry) => entry.id === node)?.address;
      link = this.#linkTo(address ?? (this.#seeds[0] as Address));
      if (address !== undefined) this.#nodeLinks.set(node, link);
    }
    return link;
  }

  /**
   * From a fixed local port, a node cannot be dialled while it is connected under another name, such as that of a seed.
   * That connection is shared instead, but only while it is open: the next one to the seed may reach another node.
   */
  #linkTo(address: Address): NodeLink {
    const own = this.#link(address);
    if (own.connected || this.#ports.dialer.hasFixedPort !== true) return own;
    return (
      [...this.#links.values()].find((link) => link.connected && this.#dialer.isAliasOf(link.address, address)) ?? own
    );
  }

  #link(address: Address): NodeLink {
    const name = formatAddress(address);
    const known = this.#links.get(name);
    if (known !== undefined) return known;
    const onDown = (reason: string): void => {
      if (this.#links.get(name) !== link) return;
      if (this.#connected.delete(name)) this.#host.onEvent({ type: 'disconnected', address, reason });
      // The node may come back somewhere else, or have done so already.
      this.refresh();
    };
    const link: NodeLink = new NodeLink(
      address,
      { ...this.#ports, dialer: this.#dialer },
      {
        atEndOfTurn: (flush) => this.#host.atEndOfTurn(flush),
        onConnected: () => {
          this.#nearestConnectMs = Math.min(this.#nearestConnectMs || Infinity, link.connectMs);
          if (this.#connected.has(name)) return;
          this.#connected.add(name);
          this.#host.onEvent({ type: 'connected', address });
          // A distant seed opens after the search for the first layout has moved on.
          if (this.#layout === undefined && link.isIdle) this.#fetchFrom(address);
        },
        onDisconnected: (_, reason) => onDown(reason),
        onUnreachable: () => onDown('timed out'),
        nearestConnectMs: () => this.#ports.dialer.expectedConnectMs?.() ?? this.#nearestConnectMs,
        onEpoch: (epoch) => {
          if (epoch > (this.#layout?.epoch ?? Infinity)) this.#fetchFrom(address);
        },
      },
    );
    this.#links.set(name, link);
    return link;
  }

  /** Stops using the open connections for new requests. */
  replaceConnections(): void {
    for (const { address, connected } of [...this.#links.values()]) if (connected) this.#replaceLink(address);
  }

  /** The next request to the address opens a new connection; requests in flight finish on the old one. */
  #replaceLink(address: Address): void {
    const link = this.#links.get(formatAddress(address));
    if (link === undefined) return;
    this.#links.delete(formatAddress(address));
    this.#nodeLinks.clear();
    this.#drain(link);
  }

  #drain(link: NodeLink): void {
    this.#draining.add(link);
    this.#ports.clock.setTimer(this.#ports.timings.sweepMs, () => {
      // A watch never ends by itself; it moves to another link when this one closes.
      if (!link.isIdle) return this.#drain(link);
      this.#draining.delete(link);
      link.close();
    });
  }

  /** Handles a `not-leader` from `node`. `hint` is the leader that it named, or 0 for none. */
  followHint(aim: Aim, node: NodeId, hint: NodeId): void {
    if (hint !== 0 && hint !== node && !this.#nodeUnreachable(hint)) aim.leader = hint;
    else if (aim.leader === node) aim.leader = 0;
  }

  // ---- layout ----

  /**
   * Asks the seeds and the known nodes in turn until one returns the layout. It stops after one pass, unless a caller
   * waits for the first layout.
   */
  refresh(): void {
    if (this.#refreshing || this.#closed) return;
    this.#refreshing = true;
    this.#askForLayout(1);
  }

  /**
   * Prefers an open connection to a member, so that an idle client opens no further ones. A gateway asks its own node,
   * within the process. If that node lags, the epoch in another node's reply shows it.
   */
  poll(): void {
    if (this.#ports.clock.monotonicMs() - this.#layoutMs < this.#ports.timings.layoutPollMs / 2) return;
    const connected = this.#layout?.nodes.filter(({ address }) => this.#connected.has(formatAddress(address))) ?? [];
    const node = connected[this.#ports.random.nextUint32() % connected.length];
    const address = this.#ports.dialer.localAddress ?? node?.address;
    if (address === undefined) this.refresh();
    else this.#fetchFrom(address);
  }

  adopt(from: Address, reply: ReplyBody): void {
    if (!this.#closed) this.#onLayout(from, reply);
  }

  /** Asks one node for the layout, and all others if it does not answer. */
  #fetchFrom(address: Address): void {
    if (this.#fetching || this.#closed) return;
    this.#fetching = true;
    this.ask(address, { type: 'layout' }, this.patienceMs(address), (reply) => {
      this.#fetching = false;
      if (!this.#onLayout(address, reply)) this.refresh();
    });
  }

  #askForLayout(attempt: number): void {
    if (this.#closed) return;
    const addresses = [...this.#seeds, ...(this.#layout?.nodes.map((node) => node.address) ?? [])];
    const address = addresses[this.#addressRotation % addresses.length] as Address;
    this.#addressRotation += 1;
    this.ask(address, { type: 'layout' }, this.patienceMs(address), (reply) => {
      if (this.#onLayout(address, reply)) this.#refreshing = false;
      else if (attempt >= addresses.length && !this.#host.isAwaited()) {
        this.#refreshing = false;
        this.#reportIfReplaced(addresses);
      } else {
        const pauseMs = resendDelayMs(this.#ports, attempt);
        this.#ports.clock.setTimer(pauseMs, () => this.#askForLayout(attempt + 1));
      }
    });
  }

  /**
   * Reports that another cluster has replaced this one. One reused address is not enough, because the other nodes may
   * be restarting.
   */
  #reportIfReplaced(addresses: readonly Address[]): void {
    if (this.#foreign === undefined) return;
    const { what, sinceMs, at } = this.#foreign;
    const isLasting = this.#ports.clock.monotonicMs() - sinceMs >= this.#ports.timings.foreignAfterMs;
    if (isLasting || addresses.every((address) => at.has(formatAddress(address)))) this.#host.onForeign(what);
  }

  /** Whether the node knew the layout. */
  #onLayout(from: Address, reply: ReplyBody | KvorumError): boolean {
    if (!(reply instanceof KvorumError) && reply.type === 'layout' && reply.layout !== undefined) {
      const { clusterId } = reply.layout;
      const known = this.#layout?.clusterId;
      if (clusterId !== (known ?? clusterId)) {
        const what = `${formatAddress(from)} now serves cluster ${clusterId}, but this client belongs to cluster ${known}`;
        this.#foreign ??= { what, sinceMs: this.#ports.clock.monotonicMs(), at: new Set() };
        this.#foreign.at.add(formatAddress(from));
        return false;
      }
      this.#foreign = undefined;
      this.#layoutMs = this.#ports.clock.monotonicMs();
      if (this.#layout === undefined || reply.layout.epoch > this.#layout.epoch) {
        const former = this.#layout;
        this.#layout = reply.layout;
        this.#relink(former, reply.layout);
        this.#host.onEvent({ type: 'layout', layout: reply.layout });
      }
      this.#host.onLayout(this.#layout);
      return true;
    }
    this.#host.onTrouble(
      reply instanceof KvorumError || reply.type === 'refused'
        ? reply.message
        : `the cluster at ${formatAddress(from)} is still being formed`,
    );
    return false;
  }

  /** Retires the links that end at another node than the new layout names, or at a node that it no longer has. */
  #relink(former: Layout | undefined, { nodes }: Layout): void {
    const owners = new Map(nodes.map(({ id, address }) => [formatAddress(address), id]));
    this.#superseded = new Set(
      nodes.flatMap(({ id, address }) => (owners.get(formatAddress(address)) === id ? [] : id)),
    );
    this.#nodeLinks.clear();
    for (const { address, connected } of this.#links.values())
      if (connected && this.#dialer.isOutdated(address)) this.#replaceLink(address);
    for (const { address } of former?.nodes ?? []) {
      const name = formatAddress(address);
      if (owners.has(name)) continue;
      this.#replaceLink(address);
      if (this.#connected.delete(name))
        this.#host.onEvent({ type: 'disconnected', address, reason: 'no member has this address any more' });
    }
  }
}

function rotate<T>(items: readonly T[], by: number): T[] {
  const start = items.length === 0 ? 0 : by % items.length;
  return [...items.slice(start), ...items.slice(0, start)];
}
