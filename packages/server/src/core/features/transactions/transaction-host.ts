/** The interface through which two-phase commit sees its node. */
import type { GroupId, GroupRequest } from '@kvorum/common';
import type { GroupReplica, Waiter } from '../../replication/group-replica.ts';
import type { FeatureHost } from '../feature-host.ts';

export interface TransactionHost extends FeatureHost {
  /** The memory that the parts of a large transaction may take. */
  partBytesMax(): number;
  /** Whether this node leads the group, and no request or watch at any replica could wait for an intent. */
  mayDelayFinish(group: GroupId): boolean;
  /** Hands the request to this node's replica, and never forwards it. */
  admit(replica: GroupReplica, request: GroupRequest, waiter: Waiter): void;
}
