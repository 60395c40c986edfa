/**
 * The status of a node: the JSON that answers a `status` request and `GET /status`. Tools parse it, so its field names
 * are a stable interface. A reader may face another release, and therefore checks each field that it takes from
 * `fieldsOf`.
 */
import type { SecurityStatus } from '../access/tokens.ts';
import type { GroupId, NodeId } from '../ids.ts';
import { METADATA_GROUP } from '../ids.ts';
import type { NodeLayout, Quota } from '../layout/layout.ts';
import type { RestoreStatus } from '../key-value/restore-marker.ts';
import type { HistoryLimits } from '../keys/retained-pages.ts';
import type { Use } from '../key-value/usage.ts';

/** The master's name in Sentinel's replies, unless a status has `redisSentinelName`. */
export const SENTINEL_NAME_DEFAULT = 'kvorum';

export type NodeStatus = {
  readonly node: NodeId;
  readonly clusterId: string;
  /** The unique id of the node's data directory. */
  readonly instance: string;
  /** The address that the node advertises, as "HOST:PORT". */
  readonly address: string;
  readonly zone?: string | undefined;
  /** The node's Redis port, if it has one. */
  readonly redisPort?: number | undefined;
  /** The value of `--redis-advertise`, if that flag is set. */
  readonly redisAdvertise?: { readonly host: string; readonly port?: number | undefined } | undefined;
  /** The value of `--redis-sentinel-name`, if that flag is set. */
  readonly redisSentinelName?: string | undefined;
  /** True if the node's main thread was idle for at most a tenth of the last window of 20 s; absent otherwise. */
  readonly saturated?: boolean | undefined;
  /** The Redis port to which this member sends Sentinel clients, as "HOST:PORT". */
  readonly redisPrimary?: string | undefined;
  readonly state: 'forming' | 'spare' | 'member' | 'removed' | 'stopping';
  /** Why the node cannot join its cluster. */
  readonly joinProblem?: string | undefined;
  /**
   * While an empty node waits behind a seed name: the addresses that the name gives it, and the cluster size that it
   * expects.
   */
  readonly seedView?: { readonly addresses: readonly string[]; readonly clusterSize: number } | undefined;
  /** The release that the node runs. */
  readonly release?: string | undefined;
  /** The cluster version in force on the node. */
  readonly clusterVersion?: number | undefined;
  /** The highest cluster version that its binary supports. */
  readonly clusterVersionMax?: number | undefined;
  /** How often the node has started. */
  readonly incarnation: number;
  /** The epoch of the node's layout. */
  readonly epoch: number;
  /** During bootstrap, on the coordinating node: the number of nodes that have asked to join. */
  readonly present: number | undefined;
  /** During bootstrap, on the coordinating node: the number of nodes required. */
  readonly wanted: number | undefined;
  readonly nodes?: readonly PeerStatus[] | undefined;
  readonly heartbeatDelayMs?: number | undefined;
  /**
   * True if the disk is full or unresponsive. The node then writes nothing, and other nodes take over its leaderships.
   */
  readonly diskStalled: boolean;
  /** True if the disk is full. */
  readonly diskFull?: boolean;
  /** True if free disk space has fallen below the node's reserve. */
  readonly diskLow?: boolean;
  /** Present while the disk is slow: how long a sync takes here and on most other nodes, and the last slow read. */
  readonly slowDisk?:
    | { readonly syncMs: number; readonly peerSyncMs: number; readonly readMs?: number | undefined }
    | undefined;
  /** True while most peers report that the node often answers late, as with packet loss. */
  readonly erratic?: boolean | undefined;
  /** True once a shutdown has begun. */
  readonly stopping: boolean;
  readonly reachesQuorum?: boolean | undefined;
  readonly caughtUpSinceStart?: boolean | undefined;
  /** True while the first replicas of a new member are moving to it. */
  readonly newcomer?: boolean | undefined;
  readonly security?: SecurityStatus;
  readonly clients: number;
  readonly badFrames: number;
  readonly groups: readonly GroupStatus[];
  /** The spares that this member knows to be waiting. */
  readonly spares?: readonly OutsiderStatus[];
  /** The spares of an older release that have just asked this member. After the finalize, `spares` omits them. */
  readonly outdatedSpares?: readonly OutsiderStatus[];
  /** The removed nodes that this member knows to be still running, other than spares. */
  readonly removed?: readonly OutsiderStatus[];
  /** During a change: the time since this member last got a layout, or advanced a copy or a split. */
  readonly changeIdleMs?: number | undefined;
  /** What the preparation of a split would take on this member. */
  readonly splitNeeds?:
    | {
        /** The disk space for one copy of the data. */
        readonly bytes: number;
        /** The part of `bytes` that each new partition takes once more. */
        readonly commonBytes: number;
        /** Absent if the disk has no limit. */
        readonly spareBytes?: number | undefined;
        /** The time to copy `bytes`. */
        readonly durationMs: number;
      }
    | undefined;
  /** The progress of the copy, while this member prepares a split. `totalBytes` is an estimate. */
  readonly shadows?:
    | { readonly isReady: boolean; readonly copiedBytes: number; readonly totalBytes: number }
    | undefined;
  /** Every count of partitions up to the last cut in this member's states and logs. Absent if they hold no cut. */
  readonly loggedCounts?: readonly number[] | undefined;
  readonly transactionAttempts?: TransactionAttempts;
  /** The faults that the node foresees, each as a sentence with its remedy. */
  readonly warnings?: readonly string[];
  /** The progress in erasing purged values. Absent until the node has seen a purge, unless it hosts no data group. */
  readonly erasure?: ErasureStatus | undefined;
  readonly scrub?: ScrubStatus | undefined;
  /** The quotas with their use. Absent if the cluster has no quota. */
  readonly quotas?: readonly QuotaStatus[] | undefined;
  readonly vitals?: Vitals;
  readonly events?: readonly (StatusEvent & { readonly ageMs: number })[];
};

/** A node's progress in erasing purged values from its disk, and what holds it up. */
export interface ErasureStatus {
  /** For each group, the revision up to which the node has erased the values of purges. */
  readonly groups: readonly { readonly group: GroupId; readonly erasedThrough: number }[];
  /** Whether the files still hold replicas that have moved away. */
  readonly hasFormerReplicas: boolean;
  /** Whether the last attempt found too little disk space. */
  readonly lacksSpace: boolean;
  /** Whether the erasure cannot go on until one of the `readers` ends. */
  readonly isBlocked: boolean;
  /** The open cluster snapshots, exports and transfers that keep the old files open. */
  readonly readers: readonly string[];
  /** The folders in the data directory that hold copies of older data. */
  readonly setAside: readonly string[];
}

/** A node's checks of its own files. Times are milliseconds since the Unix epoch. */
export interface ScrubStatus {
  /** The passes that have ended since the process started. */
  readonly passes: number;
  /** The passes that are running or requested. */
  readonly pendingPasses: number;
  /** The progress of the running pass, or the size of the last one. */
  readonly readBytes: number;
  /** Why the last pass could not read everything, other than damage. */
  readonly failure?: string | undefined;
  /** When the last pass without damage ended. */
  readonly cleanAtMs?: number | undefined;
  /** The known damage: one finding for each affected part. */
  readonly damage: readonly Damage[];
  /** Why the damaged node does not rebuild, with the remedy. */
  readonly obstacle?: string | undefined;
  /** When damage last made the node rebuild. */
  readonly lastRebuild?: { readonly atMs: number; readonly damage: readonly Damage[] } | undefined;
}

export interface Damage {
  /** The part of the data directory: `records`, `log` or `state`. */
  readonly part: string;
  /** A sentence that names the file and its fault. */
  readonly finding: string;
}

/** One node's view of a member. */
export interface PeerStatus {
  readonly id: NodeId;
  readonly address: string;
  readonly zone: string | undefined;
  readonly leaving: NodeLayout['leaving'];
  readonly suspected: boolean;
  /** True if the member's address refuses connections, so that its process has ended. */
  readonly refusesConnections?: boolean | undefined;
  /** Why it must not lead: it reports a slow disk, often answers late, or is behind a long queue. */
  readonly impairment?: 'slow-disk' | 'erratic' | 'flooded' | undefined;
  readonly peerProtocol: number | undefined;
  /** How far the member's wall clock is at least ahead of this node's; negative if it is behind. */
  readonly clockOffsetMs?: number | undefined;
}

/** A running server that is not a member. */
export interface OutsiderStatus {
  readonly address: string;
  readonly zone: string | undefined;
}

/** One node's view of a group that it hosts. */
export interface GroupStatus extends ReplicaFigures {
  readonly group: GroupId;
  readonly protocol: string;
  readonly members: readonly NodeId[];
  /** The number of the replica's configuration. */
  readonly configuration?: number | undefined;
  /** The members of that configuration. */
  readonly voters?: readonly NodeId[] | undefined;
  readonly voting: boolean;
  /** Absent where the node is not a member, as during a move. */
  readonly caughtUp?: boolean | undefined;
  /**
   * A revision after which no key has changed. Renewals of leases do not raise it. Replicas with the same state may
   * report different ones: each reports the revision at which it was first asked after a change or a restart.
   */
  readonly keysRevision?: number | undefined;
  /** The same for hidden keys, such as the pages of large collections. */
  readonly hiddenKeysRevision?: number | undefined;
  /** The limits of the history, by which gateways retain deleted collections. */
  readonly historyLimits?: HistoryLimits | undefined;
  /** The ballot in which the replica last accepted entries: its number, priority and node. */
  readonly acceptedBallot?: readonly number[] | undefined;
  /** The bytes received so far, while the replica fetches a replica snapshot. */
  readonly copiedBytes?: number | undefined;
  /** The number of splits whose cuts the replica has applied. Absent for 0. */
  readonly splits?: number | undefined;
  /** Present while a restore is unfinished; `restored` counts this group's keys. */
  readonly restore?: RestoreStatus | undefined;
  /** Present in group 1. */
  readonly backup?: BackupStatus | undefined;
  /** Present in partitions that support a revert of a prefix. */
  readonly revert?: RevertReach | undefined;
}

/** The cluster's record of its backups, by the clock of the reporting node. */
export interface BackupStatus {
  /** When the last complete backup began, in milliseconds since the Unix epoch; null if none is recorded. */
  readonly takenMs: number | null;
  readonly ageMs: number | null;
  /** The interval at which backups are expected; null without a schedule. */
  readonly everyMs: number | null;
  /** The whole intervals since the last backup ended or the schedule began. */
  readonly missed: number;
}

/** How far back a partition can be reverted. Times are milliseconds since the Unix epoch. */
export interface RevertReach {
  /** The history has every change after this time. It is null while the partition can serve no revert. */
  readonly sinceMs: number | null;
  /** When the partition was created, if its history began then; otherwise 0. */
  readonly bornMs: number;
}

/**
 * The statistics of one replica. Its protocol and its state machine may add fields. A protocol without a log reports no
 * indexes.
 */
export type ReplicaFigures = {
  /** The leader known to this node; 0 for none. */
  readonly leader: NodeId;
  /** True if this node is the leader. */
  readonly leading: boolean;
  /** The ballot number, comparable to a Raft term. */
  readonly ballot?: number;
  /** The end of the decided (committed) part of the log. */
  readonly decidedIndex?: number;
  /** The end of the part of the log that is applied to the state. */
  readonly appliedIndex?: number;
  /** The end of the log, including entries that are not decided. */
  readonly logLength?: number;
  /** The revision of the applied state. */
  readonly revision?: number;
  readonly sessions?: number;
  /** The prepared shares of transactions across partitions that wait for their outcome. Absent if there are none. */
  readonly intents?: number;
  /** The age of the oldest intent, in log time. */
  readonly oldestIntentAgeMs?: number;
  /** The group that decides the outcome of the oldest intent. */
  readonly oldestIntentHome?: GroupId;
  /**
   * The intents of other groups that this group has committed as their home, and still has to clean up. Absent if there
   * are none.
   */
  readonly commitRecords?: number;
  /** The records that a client has yet to settle, counted once for each index. Absent if there are none. */
  readonly unsettledRecords?: number;
  /** The stale index entries that the leader has yet to delete. Absent if there are none. */
  readonly orphanedEntries?: number;
  /** The indexes whose build has begun and not ended. Absent if there are none. */
  readonly unreadyIndexes?: number;
  /** The downtime that TTLs have not counted, because it exceeded 30 days. Only the leader that found it reports it. */
  readonly uncreditedMs?: number;
  /** True if the replica may have lost durable state and does not vote until it has caught up; absent otherwise. */
  readonly learner?: boolean;
};

/** The attempts of transactions across partitions that a node has coordinated since its start, by outcome. */
export interface TransactionAttempts {
  /** The transaction got its result, which may be a failed check. */
  readonly decided: number;
  /** The attempt met another transaction, and was repeated. */
  readonly conflict: number;
  /** Nothing was applied, for example because a partition had no quorum. */
  readonly aborted: number;
  /** The coordinator lost its leadership or its quorum before it learned the result. */
  readonly unknown: number;
}

/** Counts are cumulative since `startedAtMs`, which changes when the node restarts. */
export interface Vitals {
  readonly startedAtMs: number;
  readonly diskFreeBytes?: number | undefined;
  readonly diskTotalBytes?: number | undefined;
  /** The resident set size of the process. */
  readonly residentBytes: number;
  /** The bound on `residentBytes`, from `--memory`. */
  readonly memoryBudgetBytes?: number | undefined;
  /** Client requests that were refused or have an unknown outcome. `reads` and `writes` omit them. */
  readonly failures: number;
  /** Latency of client requests. The sum of the counts is the number of requests. */
  readonly reads: LatencyCounts;
  readonly writes: LatencyCounts;
  /** Latency of WAL writes, including fsync. */
  readonly fsyncs: LatencyCounts;
}

/** Element `i` counts the durations above 0.25 · 2^(i - 1) ms and up to 0.25 · 2^i ms. Trailing zeros are omitted. */
export type LatencyCounts = readonly number[];

/** An election that the node has won, or a move that it has seen complete. */
export type StatusEvent = { readonly id: string; readonly group: GroupId } & (
  | { readonly type: 'election'; readonly ballot: number; readonly reason: string }
  | { readonly type: 'move'; readonly from: readonly NodeId[]; readonly to: readonly NodeId[] }
);

/** The fields of all variants of `T`, as untrusted input: each is optional and of unknown type. */
export type Unchecked<T> = { readonly [Name in T extends unknown ? keyof T : never]?: unknown };

/** Gives access to the unchecked fields of `value`. Returns an empty object if `value` is not an object. */
export function fieldsOf<T>(value: unknown): Unchecked<T> {
  return typeof value === 'object' && value !== null ? value : {};
}

/** Parses a node's status without validating it. Returns an empty object if `json` is not a JSON object. */
export function statusFieldsOf(json: string): Unchecked<NodeStatus> {
  try {
    return fieldsOf<NodeStatus>(JSON.parse(json));
  } catch {
    return {};
  }
}

/**
 * Whether a group refuses writes that add data, given its members' disks: one is low on space, and those with space are
 * not a majority.
 */
export function refusesGrowth(
  group: GroupId,
  disks: readonly ('ok' | 'low' | 'full' | 'stalled' | undefined)[],
): boolean {
  const isShort = disks.includes('low') || disks.includes('full');
  return group !== METADATA_GROUP && isShort && 2 * disks.filter((disk) => disk === 'ok').length <= disks.length;
}

/** A quota, and its use over the whole cluster as of each group's last flush. @internal */
export interface QuotaStatus extends Quota, Use {
  /** Whether a group has not answered, or is still counting. */
  readonly isEstimate: boolean;
}
