/**
 * The interfaces through which access control and the control plane see their node. `LocalNode` and `HostedGroups`
 * implement them.
 */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import type { Heartbeats } from '../peers/heartbeats.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { Shadows } from '../../features/splits/shadows.ts';
import type { Router } from '../../requests/router.ts';
import type { NodeRecord } from '../../storage/storage-ports.ts';
import type { Identity } from './identity.ts';

export interface ThisNode {
  readonly identity: Identity;
  /** Undefined unless the node is a member. */
  readonly groups: Member | undefined;
  /** The layout of a member or a spare. */
  readonly knownLayout: Layout | undefined;
  persist(records: readonly NodeRecord[], done: () => void): void;
}

/** A member's layout, its route to the metadata group, and its failure detector's view. */
export interface Member {
  readonly self: NodeId;
  readonly layout: Layout;
  /** False once the node has been removed from the layout. */
  readonly isNamed: boolean;
  readonly router: Pick<Router, 'submitInternal'>;
  readonly replicas: ReadonlyMap<GroupId, Pick<GroupReplica, 'serves' | 'applied' | 'cuts'>>;
  readonly shadows: Pick<Shadows, 'isReady' | 'needs' | 'report'>;
  readonly heartbeats: Pick<Heartbeats, 'need' | 'silentForMs' | 'answerOf'>;
  readonly heartbeatDelayMs: number;
  adoptLayout(layout: Layout): void;
  suspects(node: NodeId): boolean;
  answers(node: NodeId): boolean;
  missedForMs(node: NodeId): number;
  copiedBytesOf(group: GroupId): number | undefined;
}
