import type { Clock, GroupId, GroupRequest, Layout, NodeId } from '@kvorum/common';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';

/** What the sweep of indexes needs from its node. */
export interface SweepHost {
  readonly self: NodeId;
  readonly clock: Pick<Clock, 'setTimer'>;
  readonly stateStorage: Pick<AppliedStateStorage, 'prefetch'>;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  layout(): Layout;
  /** Sends the request to its group's leader, which may be on another node. */
  sendToLeader(request: GroupRequest, waiter: Waiter): void;
}
