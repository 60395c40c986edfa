/**
 * The interface through which the router and its parts see their node.
 */
import type { Clock, GroupId, GroupRequest, Layout, NodeId, OperationType, Settings } from '@kvorum/common';
import type { PeerMessage } from '../messages/peer-protocol.ts';
import type { ReadBudget } from '../messages/read-budget.ts';
import type { GroupReplica, Waiter } from '../replication/group-replica.ts';
import type { ProtocolTable } from '../replication/replication-protocol.ts';

export interface RouterHost {
  readonly self: NodeId;
  /** The number of times that this node has been started. */
  readonly incarnation: number;
  /** The last known incarnation of a peer, or 0. */
  incarnationOf(node: NodeId): number;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly settings: Settings;
  readonly protocols: ProtocolTable;
  layout(): Layout;
  replica(group: GroupId): GroupReplica | undefined;
  /** Whether the failure detector does not suspect the peer. */
  isAlive(node: NodeId): boolean;
  /** Whether messages to or from the peer may still be queued on a slow link. */
  isDelayed(node: NodeId): boolean;
  /** Whether a slow disk or a damaged file may keep this node's replica behind a leader that serves well. @internal */
  trailsLeader?(group: GroupId): boolean;
  /** A forwarded request has waited for such a link in this heartbeat round. */
  onDelayed(): void;
  send(to: NodeId, message: PeerMessage): void;
  /** Whether the request proposes a new layout. */
  isLayoutChange(request: GroupRequest): boolean;
  /** Whether the request reads or changes the token table, and the peer may forward it. */
  mayUseTokenTable(peer: NodeId, request: GroupRequest): boolean;
  /** Bounds the replies to the reads that a peer forwards. */
  readBudgetOf(peer: NodeId): ReadBudget;
  /**
   * Takes a request for this node's replica. `type` is that of its only command, if that has been read. See
   * admission.ts.
   */
  admit(replica: GroupReplica, request: GroupRequest, waiter: Waiter, type?: OperationType): void;
  /** Serves a read of a pin that this node holds for the coordinator `from`. */
  readPin(from: NodeId, request: Extract<GroupRequest, { type: 'read' }>, waiter: Waiter): void;
  /** For metrics, and so that the failure detector monitors the target. */
  onForward(reason: ElsewhereReason, to: NodeId): void;
  onRedirect(reason: ElsewhereReason): void;
}

/** Why this node does not answer a request itself. */
export type ElsewhereReason = 'not-leader' | 'not-member';
