/**
 * The client's links, one for each address that it uses: those of the nodes, the seeds, and any that a caller asks.
 *
 * State: the links in use, the replaced links that still have requests, and the addresses that were reported as
 * connected. Invariant: a new layout retires the link to every address that is neither a node's nor a seed's. Once that
 * link is idle, it closes, and nothing is left of the address.
 */
import type { Address, Layout, ReplyBody, RequestBody } from '@kvorum/common';
import { formatAddress, isSameAddress, KvorumError } from '@kvorum/common';
import { NodeDialer } from '../links/node-dialer.ts';
import type { LinkHost } from '../links/node-link.ts';
import { NodeLink } from '../links/node-link.ts';
import { mark } from '../marks.ts';
import type { ClientPorts } from './client-ports.ts';

/** An event of `status()`: a connection opened or closed, or the client received a new layout. */
export type ConnectionEvent =
  | { readonly type: 'connected'; readonly address: Address }
  | { readonly type: 'disconnected'; readonly address: Address; readonly reason: string }
  | { readonly type: 'layout'; readonly layout: Layout };

export interface LinkPoolHost extends Required<Pick<LinkHost, 'atEndOfTurn' | 'isClusterTooOld'>> {
  layout(): Layout | undefined;
  onEvent(event: ConnectionEvent): void;
  /** A link has connected to an address that was not connected before. */
  onConnected(link: NodeLink): void;
  /** A link has lost its connection, or has failed to open one. */
  onDown(): void;
  /** A link takes no new requests. */
  onReplaced(): void;
  /** A reply from the address has named the epoch of that node's layout. */
  onEpoch(address: Address, epoch: number): void;
}

export type OnReply = (reply: ReplyBody | KvorumError) => void;

const doNothing = (): void => undefined;

export class LinkPool {
  readonly #ports: ClientPorts;
  readonly #seeds: readonly Address[];
  readonly #host: LinkPoolHost;
  readonly #dialer: NodeDialer;
  readonly #links = new Map<string, NodeLink>();
  /** Links that take no new requests, and are closed once they are idle. */
  readonly #draining = new Set<NodeLink>();
  /** Addresses that were last reported as connected. */
  readonly #connected = new Set<string>();
  #nearestConnectMs = 0;
  #closed = false;

  constructor(ports: ClientPorts, seeds: readonly Address[], host: LinkPoolHost) {
    this.#ports = ports;
    this.#seeds = seeds;
    this.#host = host;
    this.#dialer = new NodeDialer(ports, seeds, {
      layout: () => host.layout(),
      onDirectPath: (address) => this.#replace(address),
    });
  }

  /** When any connection last made progress on a slow link. */
  get advancedMs(): number {
    return Math.max(...[...this.#links.values()].map((link) => link.advancedMs()));
  }

  isConnected(address: Address): boolean {
    return this.#connected.has(formatAddress(address));
  }

  /** Returns the link to the address, unless there is none yet. */
  find(address: Address): NodeLink | undefined {
    return this.#links.get(formatAddress(address));
  }

  /**
   * From a fixed local port, a node cannot be dialled while it is connected under another name, such as that of a seed.
   * That connection is shared instead, but only while it is open: the next one to the seed may reach another node.
   */
  linkTo(address: Address): NodeLink {
    const own = this.find(address) ?? this.#add(address);
    if (own.connected || this.#ports.dialer.hasFixedPort !== true) return own;
    return (
      [...this.#links.values()].find((link) => link.connected && this.#dialer.isAliasOf(link.address, address)) ?? own
    );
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
    const link = this.linkTo(address);
    this.askOver(link, body, timeoutMs, (reply) => {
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

  /** Like `ask`, but tries only this link, and only once. */
  askOver(link: NodeLink, body: RequestBody, timeoutMs: number, done: OnReply): void {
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

  /** Stops using the open connections for new requests. */
  replaceConnections(): void {
    for (const { address, connected } of [...this.#links.values()]) if (connected) this.#replace(address);
  }

  /** Retires the links that end at another server than the new layout allows, or at an address that it lacks. */
  onLayout(former: Layout | undefined): void {
    const nonSeeds = [...this.#links.values()].map(({ address }) => address).filter((each) => !this.#isSeed(each));
    for (const { address, connected } of this.#links.values())
      if (connected && this.#dialer.isOutdated(address)) this.#replace(address);
    for (const address of [...(former?.nodes.map((node) => node.address) ?? []), ...nonSeeds]) {
      if (this.#isMember(address)) continue;
      this.#replace(address);
      this.#reportDisconnected(address, 'no member has this address any more');
      this.#forgetIfUnused(address);
    }
  }

  close(): void {
    this.#closed = true;
    for (const link of [...this.#links.values(), ...this.#draining]) link.close();
  }

  /**
   * Asks whichever node answers at the address, over a separate connection that does not verify the node's identity.
   */
  #askAnyNodeAt(address: Address, body: RequestBody, timeoutMs: number, done: OnReply): void {
    const link = new NodeLink(address, this.#ports, {
      atEndOfTurn: this.#host.atEndOfTurn,
      onConnected: doNothing,
      onDisconnected: doNothing,
      onUnreachable: doNothing,
    });
    this.askOver(link, body, Math.max(timeoutMs, 0), done);
    this.#drain(link);
  }

  #add(address: Address): NodeLink {
    const link: NodeLink = new NodeLink(
      address,
      { ...this.#ports, dialer: this.#dialer },
      {
        atEndOfTurn: this.#host.atEndOfTurn,
        onConnected: () => this.#onConnected(link),
        onDisconnected: (_, reason) => this.#onDown(link, reason),
        onUnreachable: () => this.#onDown(link, 'timed out'),
        nearestConnectMs: () => this.#ports.dialer.expectedConnectMs?.() ?? this.#nearestConnectMs,
        isClusterTooOld: this.#host.isClusterTooOld,
        onEpoch: (epoch) => this.#host.onEpoch(address, epoch),
      },
    );
    this.#links.set(formatAddress(address), link);
    return link;
  }

  #onConnected(link: NodeLink): void {
    const { address } = link;
    this.#nearestConnectMs = Math.min(this.#nearestConnectMs || Infinity, link.connectMs);
    if (this.find(address) !== link || this.isConnected(address)) return;
    this.#connected.add(formatAddress(address));
    this.#host.onEvent({ type: 'connected', address });
    this.#host.onConnected(link);
  }

  #onDown(link: NodeLink, reason: string): void {
    if (this.find(link.address) !== link) return;
    this.#reportDisconnected(link.address, reason);
    this.#host.onDown();
  }

  #reportDisconnected(address: Address, reason: string): void {
    if (this.#connected.delete(formatAddress(address))) this.#host.onEvent({ type: 'disconnected', address, reason });
  }

  /** The next request to the address opens a new connection; requests in flight finish on the old one. */
  #replace(address: Address): void {
    const link = this.find(address);
    if (link === undefined) return;
    this.#links.delete(formatAddress(address));
    this.#host.onReplaced();
    this.#drain(link);
  }

  #drain(link: NodeLink): void {
    this.#draining.add(link);
    this.#ports.clock.setTimer(this.#ports.timings.sweepMs, () => {
      // A watch never ends by itself; it moves to another link when this one closes.
      if (!link.isIdle) return this.#drain(link);
      this.#draining.delete(link);
      link.close();
      this.#forgetIfUnused(link.address);
    });
  }

  #forgetIfUnused(address: Address): void {
    const isUsed = this.find(address) !== undefined || this.#isSeed(address) || this.#isMember(address);
    if (!isUsed) this.#dialer.forget(address);
  }

  #isSeed(address: Address): boolean {
    return this.#seeds.some((seed) => isSameAddress(seed, address));
  }

  #isMember(address: Address): boolean {
    return this.#host.layout()?.nodes.some((node) => isSameAddress(node.address, address)) === true;
  }
}
