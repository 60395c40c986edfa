/**
 * The public interface of `client.cluster`, with its options and results.
 */
import type { GroupId, NodeId, Version } from '@kvorum/common';

/** A change of the cluster's size, placement or leaders. */
export type ChangeRequest =
  /** Makes members of the spares at these addresses ("HOST:PORT"), and rebalances. */
  | { readonly type: 'add'; readonly addresses: readonly string[] }
  /**
   * Moves all replicas off these nodes, alive or dead, and removes them. A node is an id, a name ("n3") or an address.
   */
  | { readonly type: 'drain'; readonly nodes: readonly (NodeId | string)[] }
  /** Evens out the replicas and leaders per node, and spreads each group over the zones. */
  | { readonly type: 'rebalance' }
  /** Gives every group this odd number of members. */
  | { readonly type: 'replication'; readonly factor: number }
  /** Splits the partitions until there are this many, a multiple of the present count. Partitions never merge. */
  | { readonly type: 'partitions'; readonly count: number }
  /** Spreads the leaders of the groups over all nodes, which is the default. */
  | { readonly type: 'leaders'; readonly mode: 'even' }
  /**
   * Makes one healthy node lead every group that it hosts: `node` if it can, and otherwise the one with the lowest id.
   * A node is an id, a name ("n3") or an address.
   */
  | { readonly type: 'leaders'; readonly mode: 'single'; readonly node?: NodeId | string | undefined }
  /** Stops the change in progress. Completed moves stay. */
  | { readonly type: 'cancel' };

/** Options of the methods that plan or observe a change. */
export interface ClusterOptions {
  /** Cancels the call. A change that has started continues in the cluster. */
  readonly signal?: AbortSignal | undefined;
  /** The timeout of each request in milliseconds. It does not limit the moves. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** Options of `change` and `recover`. */
export interface ChangeOptions extends ClusterOptions {
  /** Called repeatedly, from the moment that the cluster has accepted the change. */
  readonly onProgress?: ((progress: ChangeProgress) => void) | undefined;
}

/** A change of one group's members. Both lists are in order of preference as leader. */
export interface GroupMove {
  readonly group: GroupId;
  /** The group's members before the move. */
  readonly from: readonly NodeId[];
  /** The group's members after the move. */
  readonly to: readonly NodeId[];
}

/** The effect of a change on one node. */
export interface NodePlan {
  readonly id: NodeId;
  /** The node's address, as "HOST:PORT". */
  readonly address: string;
  /** The node's failure zone; `undefined` if it has none. */
  readonly zone: string | undefined;
  /** Whether the node joins the cluster, stays in it or leaves it. */
  readonly action: 'add' | 'keep' | 'remove';
  /** Whether the node is a member that does not answer. */
  readonly down: boolean;
  /** The number of groups that have a replica on the node. */
  readonly replicas: { readonly before: number; readonly after: number };
  /** The number of groups that prefer the node as leader. With a single leader, they skip nodes that are down. */
  readonly leaders: { readonly before: number; readonly after: number };
}

/** What a split costs. */
export interface SplitPlan {
  /** The number of partitions before the split. */
  readonly from: number;
  /** The number of partitions after the split. */
  readonly to: number;
  /** The disk space that each node that answers needs for the split, and has to spare. */
  readonly disks: readonly {
    readonly node: NodeId;
    readonly neededBytes: number;
    /** `undefined` if the disk has no limit. */
    readonly spareBytes: number | undefined;
  }[];
  /** An estimate of the time that the slowest node needs to copy its data. */
  readonly durationMs: number;
}

/** What a change does, together with what is left of a change in progress. */
export interface ChangePlan {
  /** False if the cluster is already in the requested state, or already moving towards it. */
  readonly changed: boolean;
  /** Every node that is a member before or after the change, ordered by id. */
  readonly nodes: readonly NodePlan[];
  /** The pending moves, at most one for each group. */
  readonly moves: readonly GroupMove[];
  /** Present for a split that has not committed. `nodes` counts its partitions before the final rebalance. */
  readonly split?: SplitPlan;
  /** The hosts that will hold a group's majority on several nodes. Absent if there are none, or no other hosts. */
  readonly majorityHosts?: readonly string[];
  /** Present if the change adds nodes and leaves some without data, for lack of partitions. It names the remedy. */
  readonly advice?: string;
}

/** The state of a move that is not complete. */
export interface MoveProgress extends GroupMove {
  /** The stage of the move. A `planned` move has not begun. A `cancelled` one is being undone. */
  readonly state: 'planned' | 'copying' | 'cancelled';
  /** The size of the replica snapshots that the new members have received so far; 0 once they follow the log. */
  readonly copiedBytes: number;
  /** Why the move cannot proceed. */
  readonly blockedBy: string | undefined;
}

/** The state of a split into `to` partitions. */
export type SplitProgress =
  /** The nodes copy their data, and the split can be cancelled. `totalBytes` is an estimate. */
  | { readonly stage: 'preparing'; readonly to: number; readonly copiedBytes: number; readonly totalBytes: number }
  /** The split has committed. `serving` counts the partitions that serve under the new count. */
  | { readonly stage: 'cutting'; readonly to: number; readonly serving: number };

/** The state of the change in progress, whether an operator or self-healing started it. */
export interface ChangeProgress {
  readonly inProgress: boolean;
  /** The moves that are not complete. */
  readonly moves: readonly MoveProgress[];
  /** Present during a split, until its new partitions serve. Moves then spread them over the nodes. */
  readonly split?: SplitProgress;
  /** Why the change as a whole cannot proceed. */
  readonly blockedBy: string | undefined;
  /** Why the last change was cancelled or rolled back. */
  readonly failure: string | undefined;
}

/** How one group restarts after the loss of its quorum. */
export interface GroupRecoveryPlan {
  readonly group: GroupId;
  /** The group's voters before the recovery. */
  readonly from: readonly NodeId[];
  /** The voters that the group restarts with. The log of the first one becomes the group's log. */
  readonly to: readonly NodeId[];
  /** Writes after this revision may be lost. `undefined` if no replica survives, so that the group restarts empty. */
  readonly revision: Version | undefined;
}

/** The nodes and data that `recover` abandons. */
export interface RecoveryPlan {
  /** The id of the cluster. `recover` refuses the plan of another cluster. */
  readonly clusterId: string;
  /** The nodes that do not answer. They are removed permanently. */
  readonly lost: readonly { readonly id: NodeId; readonly address: string }[];
  /** The groups without a quorum. */
  readonly groups: readonly GroupRecoveryPlan[];
  /**
   * The addresses of the waiting spares that become members, so that the replication factor stays. Absent if there are
   * none.
   */
  readonly spares?: readonly string[];
  /** The number of partitions after a split that the recovery commits. Absent if it commits none. */
  readonly splitsInto?: number;
  /** The hosts that will hold a group's majority on several nodes. Absent if there are none, or no other hosts. */
  readonly majorityHosts?: readonly string[];
}

/** Why some groups have no caught-up majority without a node. */
export interface StopBlocker {
  /** The groups that would lack a caught-up majority. */
  readonly groups: readonly GroupId[];
  /** A readable description of the cause. */
  readonly reason: string;
}

/** The result of `canStop`. */
export interface StopVerdict {
  /** True if there are no blockers. */
  readonly canStop: boolean;
  /**
   * The members that the name, address or host stands for: none for a spare, and two if a lost node and its successor
   * share the address.
   */
  readonly nodes: readonly NodeId[];
  readonly blockers: readonly StopBlocker[];
}

/**
 * Changes of a running cluster. They need Sequence Paxos. A refusal has the outcome
 * `not-applied`, and its message gives the reason and the remedy.
 */
export interface ClusterChanges {
  /** Returns what {@link ClusterChanges.change} would do, or rejects as it would. Changes nothing. */
  plan(request: ChangeRequest, options?: ClusterOptions): Promise<ChangePlan>;
  /**
   * Starts a change and waits until it is complete. Repeating a request is safe, and resumes waiting.
   *
   * @example
   * ```ts
   * await client.cluster.change({ type: 'add', addresses: ['10.0.0.4:45678'] });
   * await client.cluster.change({ type: 'drain', nodes: ['n1'] });
   * ```
   * @returns The plan that the cluster accepted.
   * @throws `cancelled` if the change was cancelled or rolled back. Any error with the outcome `unknown` means that the
   *   change may still be in progress.
   */
  change(request: ChangeRequest, options?: ChangeOptions): Promise<ChangePlan>;
  /**
   * Asks all nodes for the state of the change in progress, and brings `client.layout` up to date.
   *
   * @returns Whether a change is in progress, its remaining moves, and what blocks them.
   */
  progress(options?: ClusterOptions): Promise<ChangeProgress>;
  /**
   * Checks whether every group keeps a caught-up majority without the node, which may be down already. It reserves
   * nothing: stop one node or host at a time.
   *
   * @param node - An id, a name ("n3"), an address, or a host without a port, which stands for all its nodes.
   * @returns The verdict and its blockers. A node that cannot be stopped safely is not an error.
   * @throws `bad-request` if the cluster has no such node or host.
   */
  canStop(node: NodeId | string, options?: ClusterOptions): Promise<StopVerdict>;
  /**
   * Returns the nodes and data that {@link ClusterChanges.recover} would abandon. Changes nothing.
   *
   * @throws `bad-request` if every group has a live majority.
   */
  planRecovery(options?: ClusterOptions): Promise<RecoveryPlan>;
  /**
   * Restarts the groups that have permanently lost their quorum from the survivors' data, and waits until they are
   * replicated again. Acknowledged writes may be lost, and a transaction across partitions may be left applied in part.
   * In all groups, leases and locks end and watches are reset.
   *
   * @param plan - The result of {@link ClusterChanges.planRecovery}, as confirmation.
   * @throws `bad-request` if the lost nodes or groups no longer match the plan.
   */
  recover(plan: RecoveryPlan, options?: ChangeOptions): Promise<void>;
}

/** The result of `cluster.finalize`. */
export interface FinalizeResult {
  /** The cluster version now in force. */
  readonly clusterVersion: number;
  /** False if the cluster had this version already. */
  readonly changed: boolean;
}
