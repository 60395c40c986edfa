/**
 * The ports and options of `HostedGroups`, shared with its components.
 */
import type {
  Address,
  Clock,
  GroupId,
  GroupRequest,
  Layout,
  Logger,
  NodeId,
  PeerTransport,
  Random,
  Settings,
} from '@kvorum/common';
import type { NodeMeasures } from './node-measures.ts';
import type { ControlMessage } from '../../messages/peer-protocol.ts';
import type { PeerCommits } from '../../cluster/peers/peer-commits.ts';
import type { RedisDirectory } from '../../cluster/redis-directory.ts';
import type { HostedReplica } from '../../replication/hosted-replica.ts';
import type { ProtocolTable } from '../../replication/replication-protocol.ts';
import type { ProcessMemory } from '../../features/feature-host.ts';
import type { StateMachineFactory } from '../../state/state-machine.ts';
import type { Disposal, PurgedFiles } from '../../storage/disposal.ts';
import type { RebuildStorage } from '../../storage/rebuild-storage.ts';
import type { Scrub } from '../../storage/scrub.ts';
import type { AppliedStateStorage, NodeRecords, ReplicatedLogStorage } from '../../storage/storage-ports.ts';

export interface HostPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly transport: PeerTransport;
  readonly logStorage: ReplicatedLogStorage;
  readonly stateStorage: AppliedStateStorage;
  /** Without it, a removed node keeps the data that it would set aside. @internal */
  readonly disposal?: Disposal;
  /**
   * The files that an erasure rewrites. Without them, the storages are assumed to keep no copy of deleted data.
   *
   * @internal
   */
  readonly purgedFiles?: PurgedFiles;
  /** @internal */
  readonly nodeRecords?: NodeRecords;
  /** Without it, a node with a full disk waits for space. @internal */
  readonly rebuildStorage?: RebuildStorage;
  /** Without it, the node knows of no damage. @internal */
  readonly scrub?: Scrub | undefined;
  /** The memory budget of the process, if it has one. @internal */
  readonly memory?: ProcessMemory;
}

export interface HostOptions {
  readonly self: NodeId;
  /** Grows with every start of the node; distinguishes this run's transfers from earlier ones. */
  readonly incarnation: number;
  readonly instance: string;
  /** The current address of this node. The layout may still hold an older one. */
  readonly address: Address;
  readonly layout: Layout;
  readonly settings: Settings;
  readonly protocols: ProtocolTable<HostedReplica>;
  readonly createMachine: StateMachineFactory;
  readonly measures: NodeMeasures;
  /** Persists a newer layout, then calls `done`. */
  readonly onLayout: (layout: Layout, done: () => void, former: Layout) => void;
  /** The node begins to raise the cluster version. Older releases must refuse its directory from now on. */
  readonly onRaise: () => void;
  /** This node has become the leader of the group. */
  readonly onElected?: (group: GroupId, ballot: number, reason: string) => void;
  readonly peerCommits: PeerCommits;
  /** The control plane, which changes the cluster. */
  readonly control?: {
    onHeartbeatRound(): void;
    onMessage(from: NodeId, message: ControlMessage): void;
  };
  /** Returns the directory of Redis ports, if this node has one. @internal */
  readonly redis?: () => RedisDirectory | undefined;
  readonly access?: {
    onHeartbeatRound(): void;
    /** Whether the request reads or changes the token table, and the peer may forward it. */
    mayUseTable(peer: NodeId, request: GroupRequest): boolean;
    /** Whether the token with this name has the role admin. @internal */
    isAdmin?(name: string): boolean;
  };
  /** The groups in which this node lost durable state and is a learner. */
  readonly learning: readonly GroupId[];
  /** The learner has caught up in these groups and its log is durable, or it does not host them. */
  readonly onLearnt: (groups: readonly GroupId[]) => void;
  /** A peer knows another process with this node's id. */
  readonly onDuplicate: (evidence: string) => void;
  /** A recovery has given this node up, and has continued from before a split that this node has. */
  readonly onUndoneSplit: (reason: string) => void;
  /** Called if requests have waited for a slow peer link in this heartbeat round. */
  readonly onDelayed?: () => void;
  /** No peer answers heartbeats. The cluster may have replaced this node. */
  readonly onAlone: () => void;
  /** This node's decided log diverges from the leader's. */
  readonly onOtherLog: (group: GroupId, leader: NodeId) => void;
  /** A peer has seen `count` WAL writes of this node, more than its disk holds: the data directory is stale. */
  readonly onForgotten: (witness: NodeId, count: number) => void;
  /** The disk is full or damaged, and the replicas may be erased and fetched again. @internal */
  readonly onRebuild?: () => void;
}
