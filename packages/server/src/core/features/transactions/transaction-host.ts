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
  /**
   * Lets the requests that this node sends to these groups in this turn share one sync on each node. False if they
   * cannot.
   */
  shareSync(groups: readonly GroupId[]): boolean;
  /**
   * Lets one follower of home sync the next entry together with those of the next `shareSync`. Returns a function that
   * releases the follower if none has come.
   */
  postponeSync(home: GroupReplica): (() => void) | undefined;
  /** Whether this node leads the group, and no request or watch at any replica could wait for an intent. */
  mayDelayFinish(group: GroupId): boolean;
  /** Hands the request to this node's replica, and never forwards it. */
  admit(replica: GroupReplica, request: GroupRequest, waiter: Waiter): void;
}
