/**
 * The layout lists the nodes, the members and protocol of each group, and how keys are routed to groups. The metadata
 * group replicates it, and every node and client caches it by its epoch.
 */
import type { Address, GroupId, NodeId } from '../ids.ts';

export interface GroupLayout {
  readonly id: GroupId;
  /** In order of priority in an election. The first is the preferred leader, unless the layout has a `singleLeader`. */
  readonly members: readonly NodeId[];
  /** The group's replication protocol, such as "sequence-paxos". */
  readonly protocol: string;
  /** The number of the latest established configuration, whose members these are. Absent for 0, the first one. */
  readonly configuration?: number | undefined;
  readonly move?: Move | undefined;
  /** Present once the group has been recovered from the loss of its quorum. */
  readonly recovery?: GroupRecovery | undefined;
}

/**
 * A change of a group's members. A `planned` move waits for its turn and can be dropped. A move that has started
 * `copying` always ends with the group's next configuration. That keeps the present members if the move is `cancelled`
 * before the group is sealed.
 */
export interface Move {
  /** In order of preference as leader. */
  readonly members: readonly NodeId[];
  readonly state: 'planned' | 'copying' | 'cancelled';
}

export interface GroupRecovery {
  /** The highest revision that any survivor had reached. The group's revision jumps far above it. */
  readonly revision: number;
  /** The survivor whose log becomes the group's. Absent once the group has a leader again. */
  readonly source?: NodeId | undefined;
}

export interface NodeLayout {
  readonly id: NodeId;
  readonly address: Address;
  /** The permanent id of the node's data directory, by which a returning node is recognised. */
  readonly instance: string;
  /** The node's failure domain (`--zone`). */
  readonly zone?: string | undefined;
  /**
   * Why the node's replicas are moving away: `cluster drain`, self-healing or `cluster recover`. It is removed when it
   * has none left.
   */
  readonly leaving?: 'drained' | 'dead' | 'lost' | undefined;
}

/** A former member. It may run again, and then needs to know why it was removed. */
export interface RemovedNode {
  readonly instance: string;
  readonly reason: NonNullable<NodeLayout['leaving']>;
}

/** The goal of the change in progress. Its moves are in the groups. */
export interface ChangeGoal {
  /** Whether replicas move to even out the nodes. Otherwise only those of leaving nodes move. */
  readonly rebalance: boolean;
  /** The number of members that every group is to have. Absent if each keeps its size. */
  readonly replication?: number | undefined;
  /**
   * The number of partitions that a split is to give. The split has committed once the
   * layout has that many.
   */
  readonly partitions?: number | undefined;
}

/**
 * Which part of a key determines its group. With `tag`, it is the text between the first "{" and the next "}", or the
 * whole key if that text is missing or empty, so keys with the same tag share a group. With `key`, it is always the
 * whole key. The mode is fixed at bootstrap.
 */
export type Routing = 'key' | 'tag';

/** The map of a cluster: its nodes, its groups and their members. Clients route each key by it. */
export interface Layout {
  readonly clusterId: string;
  /** The layout's version. Every change raises it, and the layout with the higher epoch wins. */
  readonly epoch: number;
  /** Decides which log commands and disk formats the nodes may use, and only grows. Absent in version 1. */
  readonly clusterVersion?: number;
  readonly routing: Routing;
  readonly nodes: readonly NodeLayout[];
  /** The metadata group first, then one group for each partition, in order. */
  readonly groups: readonly GroupLayout[];
  /** The number of partitions before each split, oldest first. Absent until the first split. */
  readonly formerCounts?: readonly number[] | undefined;
  /**
   * The number of nodes at bootstrap, and the highest id ever assigned. Absent until the first change of size or
   * placement.
   */
  readonly nodeIds?: { readonly founders: number; readonly last: NodeId } | undefined;
  /** Present while a change is in progress. */
  readonly goal?: ChangeGoal | undefined;
  /** Why the last change was cancelled or rolled back, with the remedy. The next change clears it. */
  readonly failure?: string | undefined;
  /**
   * The latest removals, oldest first, without nodes that were added again. Absent if there are none, and before
   * cluster version 3.
   */
  readonly removed?: readonly RemovedNode[] | undefined;
  /**
   * Present while one node leads every group that it hosts (`kvorum cluster set leaders single`), which needs cluster
   * version 7. `preferred` is the member that the operator has named for that, if any. `isDefault` means that no
   * operator has chosen the setting, so a split ends it.
   */
  readonly singleLeader?:
    | { readonly preferred?: NodeId | undefined; readonly isDefault?: true | undefined }
    | undefined;
  /** The quotas, ordered by prefix. Absent if there are none, and before cluster version 5. @internal */
  readonly quotas?: readonly Quota[] | undefined;
}

/** The highest epoch that is accepted or created. */
export const EPOCH_MAX = 2 ** 48;

/** @internal */
export function clusterVersionOf(layout: Pick<Layout, 'clusterVersion'>): number {
  return layout.clusterVersion ?? 1;
}

/** The oldest cluster version under which this release serves data. @internal */
export const SERVED_VERSION_MIN = 8;
/** The cluster version that this release introduces. @internal */
export const CLUSTER_VERSION_MAX = 9;

/** Whether the cluster must reach `SERVED_VERSION_MIN` before this release can use it. @internal */
export function needsRaise(layout: Pick<Layout, 'clusterVersion'>): boolean {
  return clusterVersionOf(layout) < SERVED_VERSION_MIN;
}

/** The release that introduced a cluster version, such as "0.7". @internal */
export function releaseOf(clusterVersion: number): string {
  return `0.${clusterVersion}`;
}

/** The members that the group will have if its move, planned or started, ends as the layout asks. */
export function intendedMembers({ members, move }: GroupLayout): readonly NodeId[] {
  return move === undefined || move.state === 'cancelled' ? members : move.members;
}

/** The nodes that the group's move adds, whatever its state. */
export function newcomersOf({ members, move }: GroupLayout): NodeId[] {
  return move?.members.filter((node) => !members.includes(node)) ?? [];
}

/** The members of the group, and the nodes that a started move copies it to. @internal */
export function hostsOf({ members, move }: GroupLayout): readonly NodeId[] {
  if (move === undefined || move.state === 'planned') return members;
  return [...members, ...move.members.filter((node) => !members.includes(node))];
}

/**
 * Limits the keys that begin with the prefix. In a change, a quota without any limit removes that of its prefix.
 *
 * @internal
 */
export interface Quota {
  readonly prefix: string;
  readonly bytesMax?: number | undefined;
  readonly keysMax?: number | undefined;
}
