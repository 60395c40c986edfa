/**
 * Connects to the node that the layout names at an address, and to no other.
 *
 * The advertised address is dialled first. If it fails, is slow or leads to another node, one of the servers that the
 * client was given relays the connection. That makes one reachable port enough: a port-forward, a tunnel or a load
 * balancer.
 *
 * Invariant: once the client has a layout, a connection opens only to a server of that cluster. If the layout names a
 * node at the address, the server must be that node.
 */
import type { Address, Clock, Connection, ConnectionHandlers, Dialer, Layout, NodeIdentity } from '@kvorum/common';
import { formatAddress, isSameAddress } from '@kvorum/common';
import type { Expected } from './identify.ts';
import { dialAndIdentify, mismatchOf } from './identify.ts';
import type { Paths } from './path-race.ts';
import { PathRace } from './path-race.ts';
import type { ClientTimings } from '../timings.ts';

interface Ports {
  readonly clock: Clock;
  readonly dialer: Dialer;
  readonly timings: ClientTimings;
}

export interface NodeDialerHost {
  layout(): Layout | undefined;
  /** The address works after all, so its relayed connection should be replaced. */
  onDirectPath(address: Address): void;
}

/** A seed that has answered. */
interface Relay {
  readonly address: Address;
  readonly connectMs: number;
}

/** What the dials of an address have shown. */
interface Dialled {
  /** Whether the last dial was not answered or refused in time. */
  isSilent: boolean;
  /** Whether another node answered the last dial. */
  isWrong: boolean;
  /** The node behind the last connection that opened. */
  identity: NodeIdentity | undefined;
}

export class NodeDialer implements Dialer {
  readonly #ports: Ports;
  readonly #seeds: readonly Address[];
  readonly #host: NodeDialerHost;
  /** The known relays, the most promising first. */
  #relays: readonly Relay[] = [];
  readonly #dialled = new Map<string, Dialled>();

  constructor(ports: Ports, seeds: readonly Address[], host: NodeDialerHost) {
    this.#ports = ports;
    this.#seeds = seeds;
    this.#host = host;
  }

  /** Whether another node than the expected one answered the last dial of the address. */
  leadsToWrongNode(address: Address): boolean {
    return this.#dialled.get(formatAddress(address))?.isWrong === true;
  }

  /** Whether the open connection to the address ends at another server than the current layout allows there. */
  isOutdated(address: Address): boolean {
    return mismatchOf(this.#dialled.get(formatAddress(address))?.identity, this.#expectedAt(address)) !== undefined;
  }

  /** Whether the last connection to `alias` ended at the node that the layout names at `address`. */
  isAliasOf(alias: Address, address: Address): boolean {
    const [found, expected] = [this.#dialled.get(formatAddress(alias))?.identity, this.#expectedAt(address)];
    return found !== undefined && expected?.node !== undefined && mismatchOf(found, expected) === undefined;
  }

  forget(address: Address): void {
    this.#dialled.delete(formatAddress(address));
    this.#ports.dialer.forget?.(address);
  }

  dial(address: Address, handlers: ConnectionHandlers): Connection {
    const name = formatAddress(address);
    const dialled = this.#dialled.get(name) ?? { isSilent: false, isWrong: false, identity: undefined };
    this.#dialled.set(name, dialled);
    const { clock, timings } = this.#ports;
    const [relay] = this.#relays;
    // A busy client or network is slow on every path, and more connections would make that worse.
    const usualMs = Math.min(2 * (relay?.connectMs ?? 0), timings.connectTimeoutMs / 2);
    const patienceMs = Math.max(timings.relayAfterMs, usualMs);
    const headStartMs = dialled.isSilent ? 0 : patienceMs;
    const paths = {
      direct: this.#directPath(address, dialled),
      relayed: relay && this.#relayedPath(address),
      headStartMs,
      relayPatienceMs: patienceMs,
      onChosen: (identity: NodeIdentity | undefined) => {
        dialled.identity = identity;
      },
      onDirectPath: () => this.#host.onDirectPath(address),
    };
    return new PathRace(clock, paths, handlers);
  }

  #directPath(address: Address, dialled: Dialled): Paths['direct'] {
    const { clock, dialer, timings } = this.#ports;
    return ({ onOpen, onFrame, onProgress, onClose }) => {
      const startMs = clock.monotonicMs();
      let isAnswered = false;
      dialled.isSilent = true;
      return dialAndIdentify((handlers) => dialer.dial(address, handlers), {
        onOpen: (identity) => {
          isAnswered = true;
          this.#noteRelay({ address, connectMs: clock.monotonicMs() - startMs }, identity);
          const mismatch = mismatchOf(identity, this.#expectedAt(address));
          dialled.isSilent = false;
          dialled.isWrong = mismatch !== undefined;
          onOpen(identity, mismatch);
        },
        onFrame,
        onProgress,
        onClose: (reason, code) => {
          if (!isAnswered) dialled.isWrong = false;
          if (clock.monotonicMs() - startMs < timings.relayAfterMs) dialled.isSilent = false;
          onClose(reason, code);
        },
      });
    };
  }

  /** Undefined if the address is not a member's, or if the dialer cannot relay. */
  #relayedPath(address: Address): Paths['relayed'] {
    const dialVia = this.#ports.dialer.dialVia?.bind(this.#ports.dialer);
    const expected = this.#expectedAt(address);
    if (dialVia === undefined || expected?.node === undefined) return undefined;
    const target = { clusterId: expected.clusterId, node: expected.node };
    return ({ onOpen, onFrame, onProgress, onClose }) => {
      // An address is its own relay only if another member answers there.
      const relay = this.#relays.find(
        (each) => this.leadsToWrongNode(address) || !isSameAddress(each.address, address),
      );
      if (relay === undefined) return undefined;
      this.#relays = [...this.#relaysBut(relay), relay];
      return dialAndIdentify((handlers) => dialVia(relay.address, target, handlers), {
        onOpen: (identity) => {
          this.#relays = [relay, ...this.#relaysBut(relay)];
          onOpen(identity, mismatchOf(identity, this.#expectedAt(address)));
        },
        onFrame,
        onProgress,
        onClose,
      });
    };
  }

  #noteRelay(relay: Relay, identity: NodeIdentity | undefined): void {
    if (!this.#seeds.some((seed) => isSameAddress(seed, relay.address))) return;
    const clusterId = this.#host.layout()?.clusterId;
    const isOwn = clusterId === undefined || clusterId === identity?.clusterId;
    this.#relays = isOwn ? [relay, ...this.#relaysBut(relay)] : this.#relaysBut(relay);
  }

  #relaysBut({ address }: Relay): Relay[] {
    return this.#relays.filter((other) => !isSameAddress(other.address, address));
  }

  #expectedAt(address: Address): Expected | undefined {
    const layout = this.#host.layout();
    // A lost node stays in the layout for a while, before the successor at its address.
    const node = layout?.nodes.findLast((entry) => isSameAddress(entry.address, address));
    return layout && { clusterId: layout.clusterId, node: node?.id };
  }
}
