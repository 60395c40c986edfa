/**
 * Says when a cluster has outgrown its partitions. Only a cluster with fewer partitions than nodes gets such advice.
 * The advice does not lower the cluster's health, because the operator may prefer fast transactions. Pure functions.
 */
import type { Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP, METADATA_PROTOCOL, nodeName } from '@kvorum/common';
import { dataGroups, intendedMembers, nodeNames, pluralize, SPLIT_FACTOR_MAX } from '@kvorum/common/internal';
import type { NodeAnswer } from './node-answer.ts';

/** This count spreads evenly over two, three, four or six nodes. */
const ADVISED_PARTITIONS_MIN = 12;
const ADVISED_REPLICAS_MIN = 3;

export function viewSplitAdvice(layout: Layout, answers: readonly NodeAnswer[]): string[] {
  // A split is refused during another change.
  if (layout.goal !== undefined) return [];
  return [emptyNodesAdvice(layout), saturationAdvice(layout, answers)].filter((advice) => advice !== undefined);
}

/** The advice about the nodes that hold no partition once the layout's moves are complete. */
export function emptyNodesAdvice(layout: Layout): string | undefined {
  if (!lacksPartitions(layout)) return undefined;
  const partitions = layout.groups.filter(({ id }) => id !== METADATA_GROUP).map(intendedMembers);
  const empty = stayingNodes(layout).filter((node) => !partitions.some((members) => members.includes(node)));
  if (empty.length === 0) return undefined;
  const replicas = Math.min(...partitions.map(({ length }) => length));
  const shape = `${pluralize(partitions.length, 'partition')} with ${pluralize(replicas, 'replica')}`;
  const cause = `no data is placed on ${nodeNames(empty)}, because the cluster has only ${shape}`;
  const spread = `to spread the data, run ${splitCommands(layout)}`;
  const lacksReplicas = replicas < ADVISED_REPLICAS_MIN && stayingNodes(layout).length >= ADVISED_REPLICAS_MIN;
  // A node that grows into three usually wants replicas, and could not undo a split.
  if (!lacksReplicas) return `${cause}; ${spread}`;
  return `${cause}; to survive a failure, run "kvorum cluster set replication ${ADVISED_REPLICAS_MIN}", or, ${spread}`;
}

function saturationAdvice(layout: Layout, answers: readonly NodeAnswer[]): string | undefined {
  if (!lacksPartitions(layout)) return undefined;
  const saturated = answers.find(
    ({ status }) =>
      status?.saturated && status.groups.some(({ group, leading }) => leading && group !== METADATA_GROUP),
  );
  if (saturated === undefined) return undefined;
  const keepsSingleLeader = layout.singleLeader !== undefined && !layout.singleLeader.isDefault;
  const commands = splitCommands(layout) + (keepsSingleLeader ? ' and "kvorum cluster set leaders even"' : '');
  return (
    `the main thread of the leader ${nodeName(saturated.id)} stays saturated; if this load is usual and the other nodes ` +
    `have CPU time to spare, spread it with ${commands}`
  );
}

/** A lab protocol cannot split. */
function lacksPartitions(layout: Layout): boolean {
  const canSplit = layout.groups.every(({ protocol }) => protocol === METADATA_PROTOCOL);
  return canSplit && dataGroups(layout).length < stayingNodes(layout).length;
}

/** The split gives every node a partition to lead, as far as one split can. */
function splitCommands(layout: Layout): string {
  const present = dataGroups(layout).length;
  const wanted = Math.max(ADVISED_PARTITIONS_MIN, stayingNodes(layout).length);
  const factor = Math.min(Math.ceil(wanted / present), SPLIT_FACTOR_MAX);
  return `"kvorum cluster set partitions ${present * factor}"`;
}

function stayingNodes({ nodes }: Layout): NodeId[] {
  return nodes.filter(({ leaving }) => leaving === undefined).map(({ id }) => id);
}
