/**
 * The ports and options of a node.
 */
import type { Address, Credential, Dialer, Digest, GroupId, Layout, Metrics, NodeId, Settings } from '@kvorum/common';
import type { ClientFilter, ClientList, NodeStatus } from '@kvorum/common/internal';
import type { HostPorts } from './member/host-options.ts';
import type { FormationOptions } from '../cluster/membership/formation.ts';
import type { HostedReplica } from '../replication/hosted-replica.ts';
import type { ProtocolTable } from '../replication/replication-protocol.ts';
import type { StateMachineFactory } from '../state/state-machine.ts';
import type { NodeRecords } from '../storage/storage-ports.ts';
import type { ClusterVersion } from '../layout/cluster-version.ts';

/** The port of a node whose only seed is a DNS name that may resolve to several servers. @internal */
export interface SeedNamePort {
  /** Dials the addresses of the name. */
  readonly dialer: Dialer;
  /** Whether the flags also fit a cluster of this node alone, which advertises the name. */
  readonly mayBeSole: boolean;
  /** Whether the operator gave no `--cluster-size`. The node may then join a cluster, but forms none. */
  readonly lacksClusterSize: boolean;
  /** Looks the name up, without a cache. A failure gives no hosts. */
  resolve(done: (hosts: readonly string[], failure?: string) => void): void;
  /**
   * Changes the advertised host to this machine's IP address that is closest to `hosts`, unless the operator chose one.
   */
  advertiseNear(hosts: readonly string[]): void;
}

export interface NodePorts extends HostPorts {
  readonly dialer: Dialer;
  /** The port of the seed name, if `seeds` is one name whose addresses are the founders. @internal */
  readonly seedName?: SeedNamePort | undefined;
  readonly nodeRecords: NodeRecords;
  readonly digest: Digest;
  /** Default: a private registry. */
  readonly metrics?: Metrics;
}

/** The options of a node that has certificates. */
export interface SecurityOptions {
  /** A transitional node also serves anonymous clients and plaintext peers, until the cluster is enforced. */
  readonly mode: 'transitional' | 'secured';
  /** The hash of a token that becomes the token named `admin`, once. */
  readonly initialAdminHash?: string | undefined;
  /**
   * The node has learned that the cluster is enforced. The adapters must close and refuse plaintext connections from
   * now on.
   */
  onEnforced(): void;
}

/** Follows a node's elections and layouts, and adds fields to its status. @internal */
export interface NodeObserver {
  /** This node has become the leader of the group. */
  onElected(group: GroupId, ballot: number, reason: string): void;
  onLayout(former: Layout, layout: Layout): void;
  status(): Pick<NodeStatus, 'transactionAttempts' | 'vitals' | 'events' | 'saturated'> & RedisStatus;
}

/** The fields of a node's status from which a client learns how to reach the Redis port. @internal */
export type RedisStatus = Pick<NodeStatus, 'redisPort' | 'redisAdvertise' | 'redisSentinelName'>;

/** Lists or disconnects the client connections that `viewer` may see. @internal */
export interface ClientDirectory {
  serve(viewer: Credential, filter: ClientFilter, disconnect: boolean): ClientList;
}

export interface NodeOptions extends FormationOptions {
  /** The advertised address of this node. Behind a seed name, its host may change until the node is a member. */
  readonly address: Address;
  /** A node of the cluster to join. With neither this nor seeds, this node is the bootstrap node. */
  readonly join: Address | undefined;
  /** The failure domain of this node. The replicas of a group are spread over zones. */
  readonly zone?: string | undefined;
  /** A member that lost its data. If this node has no data, it replaces that member and catches up from the others. */
  readonly replaces?: NodeId;
  /** Whether a copy of this node's data is a store of its own, which may run beside it. Only for one node. @internal */
  readonly allowsCopies?: boolean;
  /** Whether an existing cluster may know this address, so that a lone node listens before it forms. @internal */
  readonly mayHaveMembers?: boolean;
  /** Called when this node cannot be part of the cluster. The caller should stop the process. */
  readonly onRejected: (reason: string) => void;
  /**
   * Called before the node stores or serves a layout of this version, so that the adapters can lock out older binaries.
   */
  readonly onClusterVersion?: (version: ClusterVersion) => void;
  /** Absent for an open node, which serves everybody. */
  readonly security?: SecurityOptions | undefined;
  /** The release that `status` reports, such as "0.2.0". */
  readonly release?: string;
  /** @internal */
  readonly observer?: NodeObserver;
  /** @internal */
  readonly clients?: ClientDirectory;
  /** Returns the adapters' warnings, for the status report. @internal */
  readonly warnings?: () => readonly string[];
  /** Default: `defaultSettings`. */
  readonly settings?: Settings;
  /** The replication protocols that groups may use. Default: all built-in protocols. */
  readonly protocols?: ProtocolTable;
  /**
   * Replaces the state machine of log protocols. The node then refuses transactions, TTLs, leases, locks and watches.
   */
  readonly createMachine?: StateMachineFactory;
}

/** The core knows only the protocol interface, so its caller supplies the implementations. */
export interface NodeCoreOptions extends NodeOptions {
  readonly protocols: ProtocolTable<HostedReplica>;
}
