/**
 * The client's one record of each node. Whatever the client learns about a node belongs in this record, so that it ends
 * with the node's membership.
 *
 * Invariant: there is a record for each node of the cached layout, and for no other.
 */
import type { Address, Layout, NodeId, SmoothedTime } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import type { NodeLink } from '../links/node-link.ts';

export interface KnownNode {
  readonly id: NodeId;
  address: Address;
  /** True if a later node of the layout has taken over the address. */
  isSuperseded: boolean;
  /** The link that was last used for the node; undefined if it must be looked up again. */
  link: NodeLink | undefined;
  /** The link on which `Routes.checkConnection` waits for an answer. */
  checkedLink: NodeLink | undefined;
  /** The node's latency for reads that any member may serve. See latencies.ts. */
  latency: Latency | undefined;
  /** Set while other members forward the node's requests. See detours.ts. */
  detour: Detour | undefined;
  /** The unanswered ping to the node. */
  ping: { readonly link: NodeLink; readonly sentMs: number } | undefined;
  /** When the node last returned a page. See page-backlog.ts. */
  lastPageMs: number;
}

export interface Latency {
  /**
   * An estimate of the minimum latency, which is the round-trip time. Reads for which the member first asks the leader
   * hardly raise it.
   */
  shortestMs: number;
  readonly usual: SmoothedTime;
  notedMs: number;
}

export interface Detour {
  readonly via: NodeLink;
  /** The longest round trip of a ping that counts as prompt. */
  readonly promptMs: number;
  promptPings: number;
  nextPingMs: number;
}

export class KnownNodes {
  #records = new Map<NodeId, KnownNode>();

  /** Returns undefined if the node has left, or is newer than the cached layout. */
  get(id: NodeId): KnownNode | undefined {
    return this.#records.get(id);
  }

  values(): Iterable<KnownNode> {
    return this.#records.values();
  }

  /** Keeps the records of the layout's nodes, and drops all others. */
  onLayout({ nodes }: Layout): void {
    const owners = new Map(nodes.map(({ id, address }) => [formatAddress(address), id]));
    const records = new Map<NodeId, KnownNode>();
    for (const { id, address } of nodes) {
      const record = this.#records.get(id) ?? newRecord(id, address);
      record.address = address;
      record.isSuperseded = owners.get(formatAddress(address)) !== id;
      records.set(id, record);
    }
    this.#records = records;
    this.forgetLinks();
  }

  forgetLinks(): void {
    for (const record of this.#records.values()) record.link = undefined;
  }
}

function newRecord(id: NodeId, address: Address): KnownNode {
  return {
    id,
    address,
    isSuperseded: false,
    link: undefined,
    checkedLink: undefined,
    latency: undefined,
    detour: undefined,
    ping: undefined,
    lastPageMs: -Infinity,
  };
}
