/** What a node offers to its features. */
import type {
  Clock,
  GroupId,
  GroupRequest,
  Layout,
  LocalRead,
  Logger,
  Metrics,
  NodeId,
  Settings,
} from '@kvorum/common';
import type { Flusher } from '../hosting/flusher.ts';
import type { PeerMessage } from '../messages/peer-protocol.ts';
import type { Waiter } from '../messages/waiter.ts';
import type { GroupReplica } from '../replication/group-replica.ts';
import type { ProtocolTable } from '../replication/replication-protocol.ts';
import type { ReadScheduler } from '../scheduling/read-scheduler.ts';
import type { PurgedFiles } from '../storage/disposal.ts';
import type { Scrub } from '../storage/scrub.ts';
import type { AppliedStateStorage, NodeRecords, ReplicatedLogStorage } from '../storage/storage-ports.ts';

/** The memory budget of the process. */
export interface ProcessMemory {
  /** Whether the process has used it up. */
  readonly isFull: boolean;
  /** The most that the leases and the registered indexes of all replicas may take. */
  readonly leaseBytesMax: number;
}

export interface FeatureHost {
  readonly self: NodeId;
  /** The number of times that this node has been started. */
  readonly incarnation: number;
  readonly settings: Settings;
  readonly protocols: ProtocolTable;
  layout(): Layout;
  /** Whether the token with this name has the role admin. */
  isAdmin(author: string): boolean;

  // The ports.
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly logStorage: Pick<ReplicatedLogStorage, 'space' | 'isFull'>;
  readonly stateStorage: AppliedStateStorage;
  readonly memory: ProcessMemory | undefined;
  readonly nodeRecords: NodeRecords | undefined;
  readonly purgedFiles: PurgedFiles | undefined;
  readonly scrub: Scrub | undefined;

  // The loop.
  readonly loop: {
    readonly uncommittedBytes: number;
    schedule(): void;
    wake(group: GroupId): void;
    whenCommitted(done: () => void): void;
    isAwaitedBy(peer: NodeId): boolean;
  };
  /** Called after the steps of each turn, before its replies leave. A listener stays only while it has work. */
  readonly turnListeners: Set<{ endTurn(): void }>;
  /** Called when a replica has applied entries. A listener stays only while it waits for that. */
  readonly applyListeners: Set<{ onApplied(group: GroupId): void }>;
  /** In a quiet round, no replica and no peer's liveness has changed. */
  readonly quietRounds: { readonly isQuiet: boolean };

  // The replicas.
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly flusher: Flusher;
  readonly readScheduler: ReadScheduler;
  /** The groups whose replica is closed and not deleted yet. */
  leftovers(): readonly GroupId[];
  /** Whether the node has an unfinished replica snapshot. */
  isFetching(): boolean;
  /** Names the replica snapshots that the node is sending. */
  transferNames(): readonly string[];
  /** Whether this node is the sole member of the group, and its WAL waits for disk space. */
  leadsReadOnly(replica: GroupReplica): boolean;
  /** Whether a slow disk, a damaged file or packet loss may keep this node's replica behind its leader. */
  trailsLeader(group: GroupId): boolean;
  /** Reads this node's own replica, and never forwards the read. */
  readOwnReplica(request: LocalRead, waiter: Waiter): void;

  // The peers.
  readonly heartbeats: {
    readonly roundTripMs: number;
    need(peer: NodeId): void;
    hasEnded(peer: NodeId): boolean;
    incarnationOf(peer: NodeId): number;
    missedForMs(peer: NodeId): number;
  };
  isAlive(peer: NodeId): boolean;
  /** Whether the peer could take over as leader. A node that is low on space says that it could not. */
  isAvailable(peer: NodeId): boolean;
  /** Tells the peers that this node works on a large request, and may answer their heartbeats late. */
  announceLargeRequest(): void;
  send(to: NodeId, message: PeerMessage): void;
  /** Sends the request to its group's leader, which may be on another node. */
  sendToLeader(request: GroupRequest, waiter: Waiter): void;
  forwardTo(node: NodeId, request: GroupRequest, waiter: Waiter): void;
}
