/**
 * Cluster formation: nodes send join requests to the bootstrap node until the roster is complete. The bootstrap node
 * then computes the layout and returns it to every node that asks.
 *
 * State: the roster, which is persisted before any node in it is answered. Invariants: once there is a layout, a node
 * id belongs to one data directory permanently; the layout is computed once, from the roster, and is persisted before
 * any node learns it.
 *
 * With seeds, all nodes have the same list. The first seed forms the cluster from exactly those nodes, and only while
 * all of them are up and none has data. It counts a seed only after that seed has persisted that it waits for this
 * cluster id. Such a seed switches to another id only when the first seed tells it to, which means that the first seed
 * has abandoned or lost the earlier formation. So when a cluster forms, none of its nodes is in another cluster or can
 * enter one, and any earlier cluster of these nodes is gone. Behind a seed name, the list is the one that
 * lifecycle/seed-name.ts has found.
 */
import type { Address, Layout, NodeId, NodeLayout, PlacementOptions, RequestBody, Timings } from '@kvorum/common';
import { computeLayout, EPOCH_MAX, formatAddress, isSameAddress, METADATA_PROTOCOL } from '@kvorum/common';
import { NEWEST_VERSION } from '../../layout/cluster-version.ts';
import { inheritPreference } from '../../layout/roster.ts';
import type { RosterEntry } from './identity.ts';

export type CheckIn = Extract<RequestBody, { type: 'check-in' }>;

/** The largest cluster that starts with one partition. */
const SMALL_CLUSTER_NODES_MAX = 3;
/** The default of every other cluster. */
const SPREAD_PARTITIONS = 12;

export interface FormationOptions extends Omit<PlacementOptions, 'partitions'> {
  /** The number of data groups. If undefined, it depends on the cluster's size. */
  readonly partitions?: number | undefined;
  /** The number of nodes that the cluster is formed with. */
  readonly clusterSize: number;
  /**
   * The `clusterSize` founding nodes; the first is the bootstrap node. If undefined, any node that asks to join is a
   * founder.
   */
  readonly seeds?: readonly Address[];
}

/** The roster of a cluster that is being formed. */
export class Formation {
  readonly #options: FormationOptions;
  #roster: readonly RosterEntry[];
  /** The time of each node's last join request, by instance. */
  readonly #lastRequestMs = new Map<string, number>();
  /**
   * The zone of each instance. It is not persisted: the nodes repeat their join requests, and a member records a zone
   * that the layout lacks.
   */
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

  /** The seeds that are not in the roster yet; undefined without seeds. */
  get missing(): readonly Address[] | undefined {
    return this.#options.seeds?.filter((seed) => !this.#roster.some(({ address }) => isSameAddress(address, seed)));
  }

  /** Whether the sender of a join request may become a founder of this cluster, whose id is `own`. */
  counts({ clusterId, address, replaces }: CheckIn, own: string): boolean {
    if (replaces !== undefined) return false;
    const { seeds } = this.#options;
    if (seeds === undefined) return clusterId === undefined || clusterId === own;
    return clusterId === own && seeds.some((seed) => isSameAddress(seed, address));
  }

  /**
   * Why the node must wait: another process with the same data directory, or a copy of it, is checking in elsewhere.
   */
  whyDuplicate({ instance, address }: CheckIn, nowMs: number, { checkInRetryMs }: Timings): string | undefined {
    const known = this.find(instance);
    if (known === undefined || isSameAddress(known.address, address)) return undefined;
    const silenceMs = nowMs - (this.#lastRequestMs.get(instance) ?? -Infinity);
    // Node 1 is the bootstrap node, which never checks in.
    const isAlive = known.id === 1 || silenceMs <= 2 * checkInRetryMs;
    if (!isAlive) return undefined;
    return `the node at ${formatAddress(known.address)} has the same data directory, or a copy of it; give each node a new --data-dir of its own`;
  }

  /** Whether the sender's `--protocol` is unset or matches the cluster's. */
  agrees({ protocol }: CheckIn): boolean {
    return protocol === undefined || protocol === this.protocol;
  }

  /** The replication protocol of the data groups. */
  get protocol(): string {
    return this.#options.protocol ?? METADATA_PROTOCOL;
  }

  /** Adds a node, or updates its address. Returns whether the roster changed. */
  add(instance: string, address: Address): boolean {
    const known = this.find(instance) ?? this.#seedEntryAt(address);
    const isNew = known?.instance !== instance;
    if (isNew && this.complete) return false;
    if (!isNew && isSameAddress(known.address, address)) return false;
    const id = known?.id ?? this.#nextId(address);
    this.#roster = [...this.#roster.filter((entry) => entry !== known), { id, instance, address }];
    return true;
  }

  noteZone(instance: string, zone: string | undefined): void {
    if (this.find(instance) !== undefined) this.#zones.set(instance, zone);
  }

  /** The roster entry at a seed's address. A seed that returns with another data directory has lost the former one. */
  #seedEntryAt(address: Address): RosterEntry | undefined {
    if (this.#options.seeds === undefined) return undefined;
    return this.#roster.find((entry) => isSameAddress(entry.address, address));
  }

  /** Removes the node from the roster. Returns whether it was in it. */
  remove(instance: string): boolean {
    const { length } = this.#roster;
    this.#roster = this.#roster.filter((entry) => entry.instance !== instance);
    return this.#roster.length < length;
  }

  /** Chooses a node's id. A seed's id is its position in the list. Any other node gets the lowest free id. */
  #nextId(address: Address): NodeId {
    const { seeds } = this.#options;
    if (seeds !== undefined) return 1 + seeds.findIndex((seed) => isSameAddress(seed, address));
    const taken = new Set(this.#roster.map(({ id }) => id));
    let id = 1;
    while (taken.has(id)) id += 1;
    return id;
  }

  /**
   * Records a join request. Seeds that have been silent for longer than `silenceMsMax` leave the roster, because they
   * may have lost their disks.
   */
  hear(instance: string, nowMs: number, silenceMsMax: number): void {
    this.#lastRequestMs.set(instance, nowMs);
    if (this.#options.seeds === undefined) return;
    this.#roster = this.#roster.filter((entry) => {
      // This node itself never checks in, and stays in the roster.
      const lastRequestMs = this.#lastRequestMs.get(entry.instance) ?? nowMs;
      return nowMs - lastRequestMs <= silenceMsMax;
    });
  }

  computeLayout(clusterId: string): Layout {
    const nodes = this.#roster.map((entry) => {
      const zone = this.#zones.get(entry.instance);
      return zone === undefined ? entry : { ...entry, zone };
    });
    const startsWhole = this.#options.partitions === undefined && this.#suitsOnePartition();
    const partitions = this.#options.partitions ?? (startsWhole ? 1 : SPREAD_PARTITIONS);
    const { replication } = this.#options;
    const layout = computeLayout(clusterId, nodes, { partitions, replication, protocol: this.protocol });
    const leaders = startsWhole && ({ singleLeader: { isDefault: true } } as const);
    return { ...layout, clusterVersion: NEWEST_VERSION.number, ...leaders };
  }

  /**
   * One partition with a single leader is the fastest shape of a small cluster, because it needs no two-phase commit.
   * But it would leave nodes without data if they outnumber the replicas, and the lab's protocols could never split it.
   */
  #suitsOnePartition(): boolean {
    const nodes = this.#roster.length;
    const isSmall = nodes <= SMALL_CLUSTER_NODES_MAX;
    return isSmall && this.#options.replication === nodes && this.protocol === METADATA_PROTOCOL;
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
 * Returns the layout with a new node in place of a lost one; undefined if the layout has reached its last epoch. The
 * new node gets an id that was never used, so the lost node is ignored if it returns.
 */
export function replaceNode(layout: Layout, lost: NodeId, next: Omit<NodeLayout, 'id'>): Layout | undefined {
  if (layout.epoch >= EPOCH_MAX) return undefined;
  const id = 1 + Math.max(...layout.nodes.map((node) => node.id));
  const nodes = layout.nodes.map((node) => (node.id === lost ? { ...next, id } : node));
  const groups = layout.groups.map((group) => ({
    ...group,
    members: group.members.map((member) => (member === lost ? id : member)),
  }));
  return { ...inheritPreference(layout, lost, id), epoch: layout.epoch + 1, nodes, groups };
}

/**
 * Whether the node joined after the founders, whose ids count from 1. If its first layout makes it a member of groups,
 * it has replaced another node in them. An added node enters groups only through replica moves, so it has no lost state
 * to recover.
 */
export function isReplacement(layout: Layout, node: NodeId): boolean {
  return node > (layout.nodeIds?.founders ?? layout.nodes.length);
}

/** The groups that a node is a member of, the metadata group first. */
export function groupsOf(layout: Layout, node: NodeId): Layout['groups'] {
  return layout.groups.filter((group) => group.members.includes(node));
}
