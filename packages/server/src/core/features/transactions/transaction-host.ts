/** The interface through which two-phase commit sees its node. */
import type { Clock, GroupId, GroupRequest, Layout } from '@kvorum/common';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';

export interface TransactionHost {
  readonly clock: Pick<Clock, 'defer' | 'monotonicMs' | 'setTimer'>;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  layout(): Layout;
  /** The memory that the parts of a large transaction may take. */
  partBytesMax(): number;
  /** Tells the peers that this node works on a large request, and may answer their heartbeats late. */
  announceLargeRequest(): void;
  /** Sends the request to its group's leader, which may be on another node. */
  sendToLeader(request: GroupRequest, waiter: Waiter): void;
  /** Whether this node leads the group, and no request or watch at any replica could wait for an intent. */
  mayDelayFinish(group: GroupId): boolean;
  /** Hands the request to this node's replica, and never forwards it. */
  admit(replica: GroupReplica, request: GroupRequest, waiter: Waiter): void;
}
