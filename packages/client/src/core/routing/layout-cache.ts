/**
 * The client's copy of the cluster's layout, and the requests that keep it current.
 *
 * Invariants: the layout's epoch only grows, and its cluster never changes; at most one refresh and one request to a
 * particular node are in flight.
 */
import type { Address, Layout, ReplyBody } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { ClientPorts } from './client-ports.ts';
import { resendDelayMs } from './client-ports.ts';
import type { LinkPool, OnReply } from './link-pool.ts';

export interface LayoutListener {
  /** Reports why an attempt to fetch the layout has failed. */
  onTrouble(trouble: string): void;
  /** A node has returned the layout, which need not be new. */
  onLayout(layout: Layout): void;
  /** Every node that answers belongs to a different cluster than the one that this client knows. */
  onForeign(what: string): void;
  /** Whether any caller is waiting for the first layout. */
  isAwaited(): boolean;
}

/** Hears of each new layout before the listener does. */
type OnChange = (layout: Layout, former: Layout | undefined) => void;

export class LayoutCache {
  readonly #ports: ClientPorts;
  readonly #seeds: readonly Address[];
  readonly #links: LinkPool;
  readonly #listener: LayoutListener;
  readonly #onChange: OnChange;
  #layout: Layout | undefined;
  /** The addresses at which another cluster has answered since this client's cluster last did. */
  #foreign: { readonly what: string; readonly sinceMs: number; readonly at: Set<string> } | undefined;
  #refreshing = false;
  #fetching = false;
  /** When a node last returned the layout. */
  #layoutMs = 0;
  /** Selects the next address to ask for the layout, round-robin. */
  #addressRotation = 0;
  #closed = false;

  constructor(
    ports: ClientPorts,
    seeds: readonly Address[],
    links: LinkPool,
    listener: LayoutListener,
    onChange: OnChange,
  ) {
    this.#ports = ports;
    this.#seeds = seeds;
    this.#links = links;
    this.#listener = listener;
    this.#onChange = onChange;
  }

  get layout(): Layout | undefined {
    return this.#layout;
  }

  /** The time since a node last returned the layout. */
  get ageMs(): number {
    return this.#ports.clock.monotonicMs() - this.#layoutMs;
  }

  /**
   * Asks the seeds and the known nodes in turn until one returns the layout. It stops after one pass, unless a caller
   * waits for the first layout.
   */
  refresh(): void {
    if (this.#refreshing || this.#closed) return;
    this.#refreshing = true;
    this.#askInTurn(1);
  }

  /**
   * Prefers an open connection to a member, so that an idle client opens no further ones. A gateway asks its own node,
   * within the process. If that node lags, the epoch in another node's reply shows it.
   */
  poll(): void {
    if (this.ageMs < this.#ports.timings.layoutPollMs / 2) return;
    const connected = this.#layout?.nodes.filter(({ address }) => this.#links.isConnected(address)) ?? [];
    const node = connected[this.#ports.random.nextUint32() % connected.length];
    const address = this.#ports.dialer.localAddress ?? node?.address;
    if (address === undefined) this.refresh();
    else this.fetchFrom(address);
  }

  /** Asks one node for the layout, and all others if it does not answer. */
  fetchFrom(address: Address): void {
    if (this.#fetching || this.#closed) return;
    this.#fetching = true;
    this.#ask(address, (reply) => {
      this.#fetching = false;
      if (!this.#onReply(address, reply)) this.refresh();
    });
  }

  /** Caches the layout in a node's reply, if it is newer than the cached one. */
  adopt(from: Address, reply: ReplyBody): void {
    if (!this.#closed) this.#onReply(from, reply);
  }

  close(): void {
    this.#closed = true;
  }

  #ask(address: Address, done: OnReply): void {
    this.#links.ask(address, { type: 'layout' }, this.#links.linkTo(address).patienceMs, done);
  }

  #askInTurn(attempt: number): void {
    if (this.#closed) return;
    const addresses = [...this.#seeds, ...(this.#layout?.nodes.map((node) => node.address) ?? [])];
    const address = addresses[this.#addressRotation % addresses.length] as Address;
    this.#addressRotation += 1;
    this.#ask(address, (reply) => {
      if (this.#onReply(address, reply)) this.#refreshing = false;
      else if (attempt >= addresses.length && !this.#listener.isAwaited()) {
        this.#refreshing = false;
        this.#reportIfReplaced(addresses);
      } else {
        const pauseMs = resendDelayMs(this.#ports, attempt);
        this.#ports.clock.setTimer(pauseMs, () => this.#askInTurn(attempt + 1));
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
    if (isLasting || addresses.every((address) => at.has(formatAddress(address)))) this.#listener.onForeign(what);
  }

  /** Returns whether the node knew the layout. */
  #onReply(from: Address, reply: ReplyBody | KvorumError): boolean {
    if (!(reply instanceof KvorumError) && reply.type === 'layout' && reply.layout !== undefined)
      return this.#onLayout(from, reply.layout);
    this.#listener.onTrouble(
      reply instanceof KvorumError || reply.type === 'refused'
        ? reply.message
        : `the cluster at ${formatAddress(from)} is still being formed`,
    );
    return false;
  }

  /** Returns false if the layout is that of another cluster. */
  #onLayout(from: Address, layout: Layout): boolean {
    const former = this.#layout;
    if (former !== undefined && layout.clusterId !== former.clusterId) {
      const what = `${formatAddress(from)} now serves cluster ${layout.clusterId}, but this client belongs to cluster ${former.clusterId}`;
      this.#foreign ??= { what, sinceMs: this.#ports.clock.monotonicMs(), at: new Set() };
      this.#foreign.at.add(formatAddress(from));
      return false;
    }
    this.#foreign = undefined;
    this.#layoutMs = this.#ports.clock.monotonicMs();
    if (this.#layout === undefined || layout.epoch > this.#layout.epoch) {
      this.#layout = layout;
      this.#onChange(layout, former);
    }
    this.#listener.onLayout(this.#layout);
    return true;
  }
}
