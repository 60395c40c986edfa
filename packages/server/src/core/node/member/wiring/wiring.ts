/** What every layer of a member's components is created from. */
import type { GroupId, GroupLayout, GroupRequest, Layout } from '@kvorum/common';
import type { HeartbeatReplies } from '../../../cluster/peers/liveness.ts';
import type { GroupReplica, Waiter } from '../../../replication/group-replica.ts';
import type { Features } from '../../../features/features.ts';
import type { HostOptions, HostPorts } from '../host-options.ts';
import type { NodeLoop } from '../node-loop.ts';

export interface Wiring {
  readonly ports: HostPorts;
  readonly options: HostOptions;
  readonly loop: NodeLoop;
  readonly upcalls: Upcalls;
}

/** The calls from a component to one that is created later. No constructor may make them. */
export interface Upcalls {
  readonly onHeartbeatRound: (replies: HeartbeatReplies) => void;
  readonly sendToLeader: (request: GroupRequest, waiter: Waiter) => void;
  readonly features: () => Features;
  readonly connect: (layout: Layout) => void;
  readonly onLayoutAdopted: (layout: Layout, former: Layout) => void;
  readonly createReplica: (group: GroupLayout) => GroupReplica;
  readonly onReplicaClosed: (group: GroupId) => void;
}
