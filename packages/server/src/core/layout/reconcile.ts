/**
 * Computes which replicas a node must open and close to match a layout. Stateless; `ReplicaSet` carries out the plan.
 */
import type { GroupId, GroupLayout, Layout, NodeId, NodeLayout } from '@kvorum/common';
import { hostsOf } from '@kvorum/common';

/** A replica that a node has open. */
export type HostedGroup = Pick<GroupLayout, 'id' | 'members'>;

export interface Reconciliation {
  /**
   * Replicas to close: the node does not host the group any more, or a member was replaced within the first
   * configuration.
   */
  readonly close: readonly GroupId[];
  /** Replicas to open, once the pending writes of the closed ones are durable. */
  readonly open: readonly GroupLayout[];
  /** All other nodes of the layout. */
  readonly peers: readonly NodeLayout[];
  /** The peers that share a group with this node. */
  readonly partners: readonly NodeId[];
}

export function reconcile(hosted: Iterable<HostedGroup>, layout: Layout, self: NodeId): Reconciliation {
  const own = layout.groups.filter((group) => hostsOf(group).includes(self));
  const partners = new Set(own.flatMap(hostsOf));
  partners.delete(self);
  const wanted = new Map(own.map((group) => [group.id, group]));
  const close: GroupId[] = [];
  for (const group of hosted) {
    const next = wanted.get(group.id);
    if (next !== undefined && !isReplaced(group, next)) wanted.delete(group.id);
    else close.push(group.id);
  }
  const peers = layout.nodes.filter((node) => node.id !== self);
  return { close, open: [...wanted.values()], peers, partners: [...partners] };
}

/**
 * Only the first configuration takes its members from the layout. An open replica learns every later one from its log.
 */
function isReplaced({ members }: HostedGroup, next: GroupLayout): boolean {
  if (next.configuration !== undefined) return false;
  return members.length !== next.members.length || members.some((member) => !next.members.includes(member));
}
