/**
 * Knows which nodes fail together. A node's host is the host part of its advertised address.
 *
 * State: the zone and the host of each node of one layout. Nodes without a zone count as one zone.
 */
import type { Address, NodeId } from '../ids.ts';
import { canonicalHost } from './canonical-host.ts';
import type { NodeLayout } from './layout.ts';

/** Nodes without an address count as one host. */
export type LocatedNode = Pick<NodeLayout, 'id' | 'zone'> & { readonly address?: Address };

type Members = readonly NodeId[];

export class Topology {
  /** The distinct hosts, sorted. */
  readonly hosts: readonly string[];
  /**
   * Whether there are several hosts, and one of them runs several nodes. Otherwise all placements are equally spread.
   * A lost node and its successor at the same address count as one, because they never run together.
   */
  readonly hasSharedHosts: boolean;
  readonly #zones: ReadonlyMap<NodeId, string | undefined>;
  readonly #hosts: ReadonlyMap<NodeId, string>;

  constructor(nodes: readonly LocatedNode[]) {
    this.#zones = new Map(nodes.map(({ id, zone }) => [id, zone]));
    this.#hosts = new Map(nodes.map(({ id, address }) => [id, canonicalHost(address?.host ?? '')]));
    this.hosts = [...new Set(this.#hosts.values())].sort();
    const addresses = new Set(nodes.map(({ id, address }) => `${this.hostOf(id)} ${address?.port}`));
    this.hasSharedHosts = this.hosts.length > 1 && addresses.size > this.hosts.length;
  }

  zoneOf(node: NodeId): string | undefined {
    return this.#zones.get(node);
  }

  hostOf(node: NodeId): string {
    return this.#hosts.get(node) ?? '';
  }

  /** The nodes on a host, which is given in its canonical form. */
  nodesOn(host: string, among: Members = [...this.#hosts.keys()]): NodeId[] {
    return among.filter((node) => this.hostOf(node) === host);
  }

  /** The hosts on which several members form the majority of one of these groups. None if there is only one host. */
  majorityHosts(groups: readonly Members[]): string[] {
    if (!this.hasSharedHosts) return [];
    const found = new Set(groups.map((members) => this.#majorityHost(members)));
    return this.hosts.filter((host) => found.has(host));
  }

  /** Negative if adding `a` to these members spreads them better than adding `b` does. Zones outrank hosts. */
  compare(members: Members, a: NodeId, b: NodeId): number {
    const inZoneOf = (node: NodeId): number => members.filter((each) => this.zoneOf(each) === this.zoneOf(node)).length;
    const onHostOf = (node: NodeId): number => this.nodesOn(this.hostOf(node), members).length;
    return inZoneOf(a) - inZoneOf(b) || (this.hasSharedHosts ? onHostOf(a) - onHostOf(b) : 0);
  }

  /**
   * Replaces the leaving members by the targets that spread the group best, while targets last. It predicts the spread
   * of a plan without running the planner.
   */
  refill(members: Members, isLeaving: (node: NodeId) => boolean, targets: Members): Members {
    const next = members.filter((node) => !isLeaving(node));
    for (const leaving of members.filter(isLeaving)) {
      const [first = leaving, ...others] = targets.filter((node) => !next.includes(node));
      next.push(others.reduce((best, node) => (this.compare(next, node, best) < 0 ? node : best), first));
    }
    return next;
  }

  /** Whether this change of members leaves a group on fewer hosts, or newly gives one host its majority. */
  concentrates(before: Members, after: Members): boolean {
    if (!this.hasSharedHosts) return false;
    const hostCount = (members: Members): number => new Set(members.map((node) => this.hostOf(node))).size;
    return hostCount(after) < Math.min(hostCount(before), after.length) || this.givesMajority(before, after);
  }

  /** Whether this change of members gives one host the majority of a group in which no host had it. */
  givesMajority(before: Members, after: Members): boolean {
    return this.hasSharedHosts && this.#majorityHost(before) === undefined && this.#majorityHost(after) !== undefined;
  }

  #majorityHost(members: Members): string | undefined {
    if (members.length === 1) return undefined;
    const hosts = members.map((node) => this.hostOf(node));
    return hosts.find((host) => 2 * this.nodesOn(host, members).length > members.length);
  }
}
