/**
 * Computes the first layout: a consistent-hash ring proposes the members of each group, and the planner evens them out
 * and spreads them over zones and hosts. The same nodes give the same layout, in whatever order they are named.
 */
import type { GroupId, NodeId } from '../ids.ts';
import { METADATA_GROUP } from '../ids.ts';
import type { Layout, NodeLayout } from './layout.ts';
import { planPlacement } from './planner.ts';
import { Ring } from './ring.ts';

export interface PlacementOptions {
  /** The number of data groups; at least 1. */
  readonly partitions: number;
  /** The number of members of each group; at most the number of nodes. */
  readonly replication: number;
  /** The replication protocol of the data groups. The metadata group always runs {@link METADATA_PROTOCOL}. */
  readonly protocol?: string;
}

/** The replication protocol of the metadata group, and the default for data groups. */
export const METADATA_PROTOCOL = 'sequence-paxos';

const leaderlessNames = [
  'abd',
  'abd-two-phase',
  'paxos-register',
  'paxos-register-two-phase',
  'fast-paxos',
  'fast-paxos-uncoordinated',
  'broadcast',
  'broadcast-local-reads',
  'last-writer-wins',
] as const;

/** The available replication protocols. Layouts and disks store these names, so they must not change. */
export const protocolNames = [METADATA_PROTOCOL, 'raft', 'multi-paxos', ...leaderlessNames] as const;

export type ProtocolName = (typeof protocolNames)[number];

const leaderless: ReadonlySet<string> = new Set(leaderlessNames);

/** Returns the consistency, within one group, of a read that specifies no level. */
export function plainLevel(protocol: string): 'linearizable' | 'sequential' | 'eventual' {
  if (protocol === 'broadcast-local-reads') return 'sequential';
  return protocol === 'last-writer-wins' ? 'eventual' : 'linearizable';
}

/** Whether the protocol sends all requests of a group to a leader. Otherwise any member accepts them. */
export function hasLeader(protocol: string): boolean {
  return !leaderless.has(protocol);
}

/** The first layout of a cluster, epoch 1. Throws a RangeError when there are fewer nodes than replicas. */
export function computeLayout(clusterId: string, nodes: readonly NodeLayout[], options: PlacementOptions): Layout {
  if (options.replication > nodes.length) {
    throw new RangeError(
      `replication factor ${options.replication} needs at least as many nodes, but there are ${nodes.length}`,
    );
  }
  const sorted = [...nodes].sort((a, b) => a.id - b.id);
  const ring = new Ring(sorted.map((node) => node.id));
  const members: NodeId[][] = [];
  for (let group: GroupId = METADATA_GROUP; group <= options.partitions; group += 1)
    members.push(ring.membersOf(group, options.replication));
  const protocolOf = (group: GroupId): string =>
    group === METADATA_GROUP ? METADATA_PROTOCOL : (options.protocol ?? METADATA_PROTOCOL);
  const planned = planPlacement(sorted, rotateLeaders(members), { rebalance: true });
  const groups = planned.map((ordered, id) => ({
    id,
    members: ordered,
    protocol: protocolOf(id),
  }));
  return { clusterId, epoch: 1, routing: 'tag', nodes: sorted, groups };
}

/**
 * Sorts the members of each group by how many earlier groups they lead. This also varies the second choice of leader.
 */
function rotateLeaders(groups: readonly (readonly NodeId[])[]): NodeId[][] {
  const led = new Map<NodeId, number>();
  const ledBy = (node: NodeId): number => led.get(node) ?? 0;
  return groups.map((members) => {
    const ordered = [...members].sort((a, b) => ledBy(a) - ledBy(b));
    if (ordered[0] !== undefined) led.set(ordered[0], ledBy(ordered[0]) + 1);
    return ordered;
  });
}
