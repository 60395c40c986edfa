/**
 * What must hold for the layout after a rebalance: every group has its full size and spans as many zones as it can, and
 * the nodes of a zone differ by at most one replica and one preferred leadership of a partition.
 * Stateless, and independent of the planner.
 */
import type { GroupLayout, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';

export function placementComplaints(
  { nodes, groups }: Pick<Layout, 'nodes' | 'groups'>,
  replication: number,
): string[] {
  const complaints: string[] = [];
  const zoneOf = new Map(nodes.map(({ id, zone }) => [id, zone]));
  const zones = new Set(zoneOf.values());
  for (const { id, members } of groups) {
    const size = new Set(members.filter((member) => zoneOf.has(member))).size;
    if (size !== replication || members.length !== size)
      complaints.push(`placement: group ${id} has the members ${members.join(', ')}, not ${replication} nodes`);
    const spanned = new Set(members.map((member) => zoneOf.get(member))).size;
    if (spanned < Math.min(size, zones.size)) complaints.push(`placement: group ${id} spans only ${spanned} zones`);
  }
  const shares: Record<string, (group: GroupLayout, node: NodeId) => boolean> = {
    replicas: ({ members }, node) => members.includes(node),
    leaders: ({ members }, node) => members[0] === node,
  };
  const partitions = groups.filter(({ id }) => id !== METADATA_GROUP);
  for (const zone of zones) {
    const ids = nodes.filter((node) => node.zone === zone).map(({ id }) => id);
    for (const [what, has] of Object.entries(shares)) {
      const counts = ids.map((id) => partitions.filter((group) => has(group, id)).length);
      if (Math.max(...counts) - Math.min(...counts) > 1)
        complaints.push(`placement: the nodes of ${zone ?? 'the cluster'} have ${counts.join(', ')} ${what}`);
    }
  }
  return complaints;
}
