/**
 * The body of `GET /ui/api/cluster`: the cluster as one node sees it, after it has asked every node for its status.
 * The server and the page share these types. Times ending in `AtMs` are milliseconds since the Unix epoch.
 */
import type { LatencyCounts, QuotaStatus, Vitals } from '@kvorum/common/internal';

export type { LatencyCounts, Vitals };

export interface ClusterView {
  /** Empty until the node has joined a cluster or found one to wait for. */
  readonly clusterId: string;
  /** The node that collected this view. `id` is 0 unless it is a member. */
  readonly seenFrom: {
    readonly id: number;
    readonly address: string;
    readonly state: 'forming' | 'spare' | 'member' | 'removed';
  };
  /** By the clock of that node. */
  readonly takenAtMs: number;
  /** The epoch of the layout; 0 if there is none yet, and then `nodes` and `groups` are empty. */
  readonly epoch: number;
  readonly clusterVersion: number;
  readonly health: Health;
  /** Each problem with its remedy, worst first. The texts quote the nodes, and are not escaped. @internal */
  readonly findings: readonly { readonly kind: 'outage' | 'fault' | 'warning'; readonly text: string }[];
  /** How the cluster could use its nodes better. Absent if there is no advice. @internal */
  readonly advice?: readonly string[];
  /** The change in progress. During a split, `share` is the part of its present stage that is done. @internal */
  readonly change?: { readonly text: string; readonly share?: number | undefined } | undefined;
  /** Past events that need no remedy: a change that was stopped, and a recovery. @internal */
  readonly notes?: readonly string[];
  readonly nodes: readonly NodeView[];
  /** Group 0 holds the metadata. Groups 1 to N are the partitions: each holds an equal range of the hashes. */
  readonly groups: readonly GroupView[];
  /** The addresses of the servers that wait as spares. */
  readonly spares: readonly string[];
  /** Recent elections and moves, newest first. */
  readonly events: readonly ClusterEvent[];
  /** The setting of the leaders. With `single`, `node` leads all its partitions, if any node does. @internal */
  readonly leaders?: {
    readonly mode: 'even' | 'single';
    readonly preferred?: number | undefined;
    readonly node?: number | undefined;
  };
  /** The quotas, fullest first. @internal */
  readonly quotas?: readonly QuotaView[];
  /** The age of the last complete backup, null if none is recorded. Absent if it is unknown. @internal */
  readonly backup?: { readonly ageMs: number | null; readonly overdue: boolean } | undefined;
  /** How far back a revert can go. Absent if it is unknown. @internal */
  readonly revert?: { readonly state: 'available' | 'empty' | 'unavailable'; readonly reachMs?: number } | undefined;
  /** The work that the indexes of buckets have left for later. Absent if there is none. @internal */
  readonly indexBacklog?: { readonly unsettledRecords: number; readonly orphanedEntries: number } | undefined;
}

/** @internal */
export interface QuotaView extends QuotaStatus {
  /** The larger share that the use takes of the two limits. It can exceed 1. */
  readonly share: number;
  /** Whether the share calls for a warning. */
  readonly isNearlyFull: boolean;
}

export interface Health {
  /**
   * `degraded`: every group serves, but something needs attention. `unavailable`: at least one group does not serve.
   */
  readonly level: 'healthy' | 'degraded' | 'unavailable' | 'forming';
  readonly sentence: string;
}

export interface NodeView {
  /** Shown as `n1`, `n2`, and so on. */
  readonly id: number;
  readonly address: string;
  readonly zone?: string | undefined;
  /** Why its replicas are moving to other nodes. */
  readonly leaving?: 'drained' | 'dead' | 'lost' | undefined;
  /** The number of serving groups that it leads, and of groups that it is a member of. */
  readonly leads: number;
  readonly holds: number;
  /** Exactly one of `report` and `silence` is present. */
  readonly report?: NodeReport | undefined;
  readonly silence?: Silence | undefined;
}

export interface Silence {
  readonly reason: string;
  /** The time since the first unanswered request. The node may have been down for longer. */
  readonly forMs: number;
}

export interface NodeReport {
  /** How long before `takenAtMs` the node answered. Use the time of the answer to compute rates. */
  readonly ageMs: number;
  readonly release?: string | undefined;
  /** Decided log entries that the node has not applied, summed over its groups. */
  readonly lag: number;
  /** True if the node lost durable state, and does not vote until it has caught up. */
  readonly recovering?: boolean;
  readonly diskState: 'ok' | 'low' | 'stalled' | 'full';
  /** True if the disk is so much slower than most others that the node gives up leadership. */
  readonly diskSlow?: boolean;
  /** Absent if the node's figures are malformed. */
  readonly vitals?: Vitals | undefined;
}

/** 0.25 ms, 0.5 ms, 1 ms, and so on: the buckets of the node's Prometheus histograms. */
export function latencyBoundMs(bucket: number): number {
  return 0.25 * 2 ** bucket;
}

export interface GroupView {
  readonly id: number;
  /** The place of its range among the ranges of hashes, from 1. Absent if it equals `id`, as it does before a split. */
  readonly place?: number;
  readonly members: readonly number[];
  /** The number of members that answer and have a current copy. */
  readonly inSync: number;
  /** 0 if it has none. With a leaderless protocol that is normal, so check `state`. */
  readonly leader: number;
  readonly state: 'ok' | 'no leader' | 'no majority' | 'leader does not answer' | 'does not serve';
  readonly ballot: number;
  readonly decidedIndex: number;
  /** Present while the group is changing to these members. */
  readonly move?:
    | { readonly members: readonly number[]; readonly state: 'planned' | 'copying' | 'cancelled' }
    | undefined;
}

/** `atMs` is by the clock of the node that collected the view. `id` identifies the event across views. */
export type ClusterEvent = { readonly id: string; readonly atMs: number; readonly group: number } & (Election | Moved);

export interface Election {
  readonly type: 'election';
  readonly leader: number;
  readonly ballot: number;
  /** For example "n1, the previous leader, does not respond". */
  readonly reason: string;
}

/** A completed move. `GroupView.move` shows those in progress. */
export interface Moved {
  readonly type: 'move';
  readonly from: readonly number[];
  readonly to: readonly number[];
}
