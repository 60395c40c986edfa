/** What every layer of a member's parts is created from. */
import type { GroupId, GroupLayout, GroupRequest, Layout } from '@kvorum/common';
import type { HeartbeatReplies } from '../../../cluster/peers/liveness.ts';
import type { GroupReplica, Waiter } from '../../../replication/group-replica.ts';
import type { RouterHost } from '../../../requests/router.ts';
import type { HostOptions, HostPorts } from '../host-options.ts';
import type { NodeLoop } from '../node-loop.ts';

export interface Wiring {
  readonly ports: HostPorts;
  readonly options: HostOptions;
  readonly loop: NodeLoop;
  readonly upcalls: Upcalls;
}

/** The calls from a part to one that is created later. No constructor may make them. */
export interface Upcalls {
  readonly onHeartbeatRound: (replies: HeartbeatReplies) => void;
  readonly sendToLeader: (request: GroupRequest, waiter: Waiter) => void;
  readonly readPin: RouterHost['readPin'];
  readonly connect: (layout: Layout) => void;
  readonly onLayoutAdopted: (layout: Layout, former: Layout) => void;
  readonly createReplica: (group: GroupLayout) => GroupReplica;
  readonly onReplicaClosed: (group: GroupId) => void;
}

/** Each incarnation numbers its snapshot transfers and its disk shortages within its own range of this size. */
export const TRANSFERS_PER_INCARNATION = 2 ** 20;
/** The size of the range in which each incarnation numbers its barriers, pins and cluster snapshots. */
export const IDS_PER_INCARNATION = 2 ** 28;
