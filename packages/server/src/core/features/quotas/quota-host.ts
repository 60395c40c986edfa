import type { Clock, GroupId, GroupRequest, Layout, NodeId } from '@kvorum/common';
import type { Flusher } from '../../hosting/flusher.ts';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import type { AppliedStateStorage } from '../../storage/storage-ports.ts';

/** What the parts that enforce quotas need from their node. */
export interface QuotaHost {
  readonly self: NodeId;
  readonly clock: Clock;
  readonly stateStorage: AppliedStateStorage;
  readonly replicas: ReadonlyMap<GroupId, GroupReplica>;
  readonly flusher: Pick<Flusher, 'flushAll'>;
  layout(): Layout;
  sendToLeader(request: GroupRequest, waiter: Waiter): void;
  /** Whether the token with this name has the role admin. */
  isAdmin(author: string): boolean;
}
