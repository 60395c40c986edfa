/**
 * Records in the layout that a move or a recovery is complete. A configuration is established once it has a leader: the
 * promises that elected it prove that a quorum has the whole log of the previous configuration on disk. Stateless.
 */
import type { GroupId, GroupLayout, GroupRequest, Layout } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import { layoutChange, storedLayout } from '../../layout/replicated-layout.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';

type Replicas = ReadonlyMap<GroupId, Pick<GroupReplica, 'serves' | 'log' | 'applied'>>;

/** The layout change for the groups that this node leads; undefined if the layout is up to date. */
export function establish(layout: Layout, replicas: Replicas): GroupRequest | undefined {
  if (layout.nodeIds === undefined) return undefined;
  const groups = layout.groups.map((group) => established(group, replicas));
  if (groups.every((group) => group === layout.groups[group.id])) return undefined;
  // The layout that recovers the metadata group has reached the nodes by gossip alone.
  const isUnstored = layout.groups[METADATA_GROUP]?.recovery?.source !== undefined;
  const stored = isUnstored ? storedLayout(replicas.get(METADATA_GROUP)?.applied) : undefined;
  const expected = stored !== undefined && stored.epoch < layout.epoch ? stored : layout;
  return layoutChange({ ...layout, epoch: layout.epoch + 1, groups }, expected);
}

function established(group: GroupLayout, replicas: Replicas): GroupLayout {
  const { move, recovery, configuration = 0 } = group;
  const replica = replicas.get(group.id);
  // A lone member leads before its own promise is on disk.
  const led =
    replica?.serves === true && replica.log.isConfigurationDurable === true ? replica.log.configuration : undefined;
  if (move !== undefined && move.state !== 'planned' && led?.number === configuration + 1) {
    return { ...group, members: led.members, configuration: led.number, move: undefined };
  }
  if (recovery?.source !== undefined && led?.number === configuration) {
    return { ...group, recovery: { revision: recovery.revision } };
  }
  return group;
}
