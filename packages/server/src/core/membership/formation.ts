/**
 * How a cluster comes to be: nodes check in at the bootstrap node until the cluster is complete; it then computes the
 * layout, once, and every node that asks is told.
 *
 * State: the roster of nodes that checked in, on disk before any of them is answered. Invariants: once there is a layout, a
 * node id belongs to one data directory for good; the layout is computed once, from the roster, and is on disk before anyone is
 * told.
 *
 * With seeds there is one list for all nodes. The first in it forms the cluster, of exactly the nodes in the list, and only
 * while all of them are there and none has data. It counts a seed that has written down that it waits for this very formation.
 * Such a one waits for another cluster only once the first seed says so, which then has given this one up or lost it. So at
 * the moment a cluster is formed none of its nodes is in another one, nor can any enter one: whatever had been formed of these
 * nodes before is gone. Behind a seed name, the list is the one that lifecycle/seed-name.ts has found.
 */
import type { Address, Layout, NodeId, NodeLayout, PlacementOptions, RequestBody, Timings } from '@kvorum/common';
import { computeLayout, EPOCH_MAX, formatAddress, isSameAddress, METADATA_PROTOCOL } from '@kvorum/common';
import { NEWEST_VERSION } from '../versions/cluster-version.ts';
import type { RosterEntry } from './identity.ts';

export type CheckIn = Extract<RequestBody, { type: 'check-in' }>;

export interface FormationOptions extends PlacementOptions {
  /** Nodes that the cluster is complete with. */
  readonly clusterSize: number;
  /** The nodes that the cluster is formed of, `clusterSize` of them; the first one forms it. Undefined: whoever checks in. */
  readonly seeds?: readonly Address[];
}

/** The roster of a cluster that is being formed. */
export class Formation {
  readonly #options: FormationOptions;
  #roster: readonly RosterEntry[];
  /** When each node checked in last, by its instance. */
  readonly #heardMs = new Map<string, number>();
  /** By instance. Not persisted: the nodes repeat their join requests, and a member records a label that the layout lacks. */
  readonly #zones = new Map<string, string | undefined>();

  constructor(options: FormationOptions, roster: readonly RosterEntry[]) {
    this.#options = options;
    this.#roster = roster;
  }

  get roster(): readonly RosterEntry[] {
    return this.#roster;
  }

  get wanted(): number {
    return this.#options.clusterSize;
  }

  get complete(): boolean {
    return this.#roster.length >= this.#options.clusterSize;
  }

  find(instance: string): RosterEntry | undefined {
    return this.#roster.find((entry) => entry.instance === instance);
  }

  /** Whom the cluster waits for; undefined where that can be anybody. */
  get missing(): readonly Address[] | undefined {
    return this.#options.seeds?.filter((seed) => !this.#roster.some(({ address }) => isSameAddress(address, seed)));
  }

  /** Whether a node that checks in can be one of this cluster, which is to have that id. */
  counts({ clusterId, address, replaces }: CheckIn, own: string): boolean {
    if (replaces !== undefined) return false;
    const { seeds } = this.#options;
    if (seeds === undefined) return clusterId === undefined || clusterId === own;
    return clusterId === own && seeds.some((seed) => isSameAddress(seed, address));
  }

  /** Why the node must wait: another process with the same data directory, or a copy of it, is checking in elsewhere. */
  whyDuplicate({ instance, address }: CheckIn, nowMs: number, { checkInRetryMs }: Timings): string | undefined {
    const known = this.find(instance);
    if (known === undefined || isSameAddress(known.address, address)) return undefined;
    // The bootstrap node never checks in.
    const isAlive = known.id === 1 || nowMs - (this.#heardMs.get(instance) ?? -Infinity) <= 2 * checkInRetryMs;
    if (!isAlive) return undefined;
    return `the node at ${formatAddress(known.address)} has the same data directory, or a copy of it; give each node a new --data-dir of its own`;
  }

  /** Whether a node that is one of this cluster was told to run what the others do, or nothing. */
  agrees({ protocol }: CheckIn): boolean {
    return protocol === undefined || protocol === this.protocol;
  }

  /** Of the groups that hold keys. */
  get protocol(): string {
    return this.#options.protocol ?? METADATA_PROTOCOL;
  }

  /** Adds a node, or notes where it listens now. Returns whether the roster changed. */
  add(instance: string, address: Address): boolean {
    const known = this.find(instance) ?? this.#lostAt(address);
    const isNew = known?.instance !== instance;
    if (isNew ? this.complete : isSameAddress(known.address, address)) return false;
    const id = known?.id ?? this.#nextId(address);
    this.#roster = [...this.#roster.filter((entry) => entry !== known), { id, instance, address }];
    return true;
  }

  noteZone(instance: string, zone: string | undefined): void {
    if (this.find(instance) !== undefined) this.#zones.set(instance, zone);
  }

  /** A seed that comes with another data directory has lost the former one. */
  #lostAt(address: Address): RosterEntry | undefined {
    return this.#options.seeds && this.#roster.find((entry) => isSameAddress(entry.address, address));
  }

  /** A node that was one of them is not any more. Returns whether it was. */
  remove(instance: string): boolean {
    const { length } = this.#roster;
    this.#roster = this.#roster.filter((entry) => entry.instance !== instance);
    return this.#roster.length < length;
  }

  /** A seed has its place in the list; others get the first number that is free. */
  #nextId(address: Address): NodeId {
    const { seeds } = this.#options;
    if (seeds !== undefined) return 1 + seeds.findIndex((seed) => isSameAddress(seed, address));
    const taken = new Set(this.#roster.map(({ id }) => id));
    return Array.from(taken, (_, place) => 1 + place).find((id) => !taken.has(id)) ?? 1 + taken.size;
  }

  /** The node checks in. A seed that has not for so long is counted no more: it may have lost its disk. */
  hear(instance: string, nowMs: number, silenceMsMax: number): void {
    this.#heardMs.set(instance, nowMs);
    if (this.#options.seeds === undefined) return;
    // This node itself never checks in.
    this.#roster = this.#roster.filter((entry) => nowMs - (this.#heardMs.get(entry.instance) ?? nowMs) <= silenceMsMax);
  }

  computeLayout(clusterId: string): Layout {
    const nodes = this.#roster.map((entry) => {
      const zone = this.#zones.get(entry.instance);
      return zone === undefined ? entry : { ...entry, zone };
    });
    return { ...computeLayout(clusterId, nodes, this.#options), clusterVersion: NEWEST_VERSION.number };
  }
}

/** The layout with the node at another address; undefined when nothing would change. */
export function moveNode(layout: Layout, node: NodeId, address: Address): Layout | undefined {
  const known = layout.nodes.find((entry) => entry.id === node);
  if (known === undefined || isSameAddress(known.address, address)) return undefined;
  if (layout.epoch >= EPOCH_MAX) return undefined;
  const nodes = layout.nodes.map((entry) => (entry.id === node ? { ...entry, address } : entry));
  return { ...layout, epoch: layout.epoch + 1, nodes };
}

/**
 * The layout with another node in the place of one that is lost; undefined for a layout that changes no more. The other one gets a number
 * that no node ever had: nobody listens to the lost one any more, should it come back.
 */
export function replaceNode(layout: Layout, lost: NodeId, next: Omit<NodeLayout, 'id'>): Layout | undefined {
  if (layout.epoch >= EPOCH_MAX) return undefined;
  const id = 1 + Math.max(...layout.nodes.map((node) => node.id));
  const nodes = layout.nodes.map((node) => (node.id === lost ? { ...next, id } : node));
  const groups = layout.groups.map((group) => ({
    ...group,
    members: group.members.map((member) => (member === lost ? id : member)),
  }));
  return { ...layout, epoch: layout.epoch + 1, nodes, groups };
}

/**
 * Whether the node came after the founders, which have the ids from 1 on. If its first layout makes it a member of groups, it took the
 * place of another node there. A node that was added becomes a member only by moves, so it has no lost state to recover.
 */
export function isReplacement(layout: Layout, node: NodeId): boolean {
  return node > (layout.nodeIds?.founders ?? layout.nodes.length);
}

/** The groups that a node is a member of, the metadata group first. */
export function groupsOf(layout: Layout, node: NodeId): Layout['groups'] {
  return layout.groups.filter((group) => group.members.includes(node));
}
