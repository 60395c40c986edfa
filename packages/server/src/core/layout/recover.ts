/**
 * Applies `kvorum cluster recover` to a layout. Stateless.
 *
 * Invariant: the epoch and the recovered groups' configuration numbers jump, so they exceed any that the lost nodes
 * reached unseen.
 *
 * A split in preparation is dropped if the metadata group has survived. Otherwise the lost nodes may have committed
 * splits unseen. The recovery then commits those whose cuts are in a surviving log, or else the one in preparation.
 */
import type { ClusterChange, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import { ancestorOf, commitSplit, countsOf, isSplitting, nodeNames, splitsOf } from '@kvorum/common/internal';
import type { IsDown, Planner } from './moves.ts';
import { hasQuorum, hasStarted, replan, replicationOf, without } from './moves.ts';
import type { ChangeOutcome, Refused } from './refusal.ts';
import { refuse, refuseUnknown } from './refusal.ts';
import type { Spare } from './roster.ts';
import { addNode, markNodes, nextEpoch, targetNodes, usableSpares } from './roster.ts';
import type { SplitFacts } from './split.ts';
import { continuesCounts, hasCommittedSplit, keepsSplits } from './split.ts';

type Recover = Extract<ClusterChange, { type: 'recover' }> & { readonly facts?: readonly SplitFacts[] };

const JUMP = 2 ** 20;
const RETRY = 'run "kvorum cluster recover" again';

export function recover(
  layout: Layout,
  change: Recover,
  isDown: IsDown,
  spares: readonly Spare[],
  plan?: Planner,
): ChangeOutcome {
  const refused = refuseRecovery(layout, change, isDown);
  if (refused !== undefined) return refused;

  const survivors = new Map(change.groups.map(({ group, members }) => [group, members]));
  const split = survivors.has(METADATA_GROUP) ? withUnseenSplits(layout, change.facts ?? []) : layout;
  const counts = countsOf(split);
  const groups = split.groups.map((group) => {
    // A child that this recovery adds shares the fate of its parent.
    const planned = group.id === METADATA_GROUP ? group.id : ancestorOf(counts, group.id, splitsOf(layout));
    const members = survivors.get(planned);
    return members === undefined ? group : restart(group, members, change.revision);
  });
  // A drain in progress is abandoned, because the survivors may be needed.
  const undrained = markNodes({ ...split, groups }, undefined, ({ leaving }) => leaving === 'drained');
  const marked = markNodes(undrained, 'lost', ({ id }) => change.lost.includes(id));
  const missing = Math.max(0, replicationOf(layout) - targetNodes(marked, isDown).size);
  const lostZones = layout.nodes.filter(({ id }) => change.lost.includes(id)).map(({ zone }) => zone);
  let grown = marked;
  for (let added = 0; added < missing; added += 1) {
    const [spare] = usableSpares(grown, spares, lostZones, [...targetNodes(grown, isDown)]);
    if (spare !== undefined) grown = addNode(grown, spare);
  }
  const replication = Math.max(1, Math.min(replicationOf(layout), targetNodes(grown, isDown).size));
  // A survivor may lack a cut, and no replica may move before its group has made all of them.
  const cuts = split.formerCounts && { partitions: groups.length - 1 };
  // A split that outlasts the recovery still has to spread its children.
  const rebalance = splitsOf(split) > splitsOf(layout) || (isSplitting(layout) && hasCommittedSplit(layout));
  const planned = replan(without(grown, 'failure'), { rebalance, replication, ...cuts }, isDown, plan);
  return { layout: nextEpoch(layout, planned, JUMP) };
}

/** Whether the group has been recovered since it had this configuration. */
export function isRecoveredSince({ configuration = 0 }: GroupLayout, former: number): boolean {
  return Math.floor(configuration / JUMP) > Math.floor(former / JUMP);
}

function withUnseenSplits(layout: Layout, facts: readonly SplitFacts[]): Layout {
  const known = countsOf(layout);
  const [logged = known] = facts
    .map(({ loggedCounts }) => loggedCounts)
    .filter((counts) => continuesCounts(counts, known))
    .sort((a, b) => b.length - a.length);
  const unseen = logged.slice(known.length);
  if (unseen.length === 0) return commitSplit(layout);
  return unseen.reduce<Layout>((split, count) => commitSplit(split, count), layout);
}

function restart(group: GroupLayout, members: readonly NodeId[], revision: number): GroupLayout {
  const configuration = (group.configuration ?? 0) + JUMP;
  return { ...without(group, 'move'), members, configuration, recovery: { revision, source: members[0] } };
}

function refuseRecovery(layout: Layout, { epoch, lost, groups }: Recover, isDown: IsDown): Refused | undefined {
  if (epoch !== layout.epoch) return refuse(`the layout has changed since the recovery was planned; ${RETRY}`);
  const unknown = refuseUnknown(layout, [...lost, ...groups.flatMap(({ members }) => members)]);
  if (unknown !== undefined) return unknown;
  const alive = lost.filter((node) => !isDown(node));
  if (alive.length > 0) {
    return refuse(`cannot give up ${nodeNames(alive)}: still answering; use "kvorum cluster drain" for a live node`);
  }
  if (groups.length === 0) {
    return refuse('every group has a live majority; use "kvorum cluster drain" to remove a dead node');
  }
  const gone = new Set([...lost, ...layout.nodes.filter(({ leaving }) => leaving === 'lost').map(({ id }) => id)]);
  for (const { group: id, members, learners = [] } of groups) {
    const group = layout.groups[id];
    if (group === undefined || members.length === 0 || new Set(members).size < members.length) {
      return refuse(`the recovery plan for group ${id} is invalid; ${RETRY}`);
    }
    if (isAvailable(group, (node) => isDown(node) || learners.includes(node))) {
      return refuse(`a majority of group ${id} is alive; use "kvorum cluster drain" to remove a dead node`);
    }
    const unusable = members.filter((node) => gone.has(node) || isDown(node));
    if (unusable.length > 0)
      return refuse(`cannot restart group ${id} on ${nodeNames(unusable)}: down or lost; ${RETRY}`);
  }
  return undefined;
}

/**
 * During a move the layout does not say which members are in force, so the group is known to be available only if both
 * have a quorum.
 */
function isAvailable(group: GroupLayout, isDown: IsDown): boolean {
  return hasQuorum(group.members, isDown) && (!hasStarted(group) || hasQuorum(group.move?.members ?? [], isDown));
}

/** Whether a recovery has continued from before one of the former layout's splits. */
export function undoesSplit(layout: Layout, former: Layout): boolean {
  const [metadata] = layout.groups;
  const isRecovered = metadata !== undefined && isRecoveredSince(metadata, former.groups[0]?.configuration ?? 0);
  return isRecovered && former.formerCounts !== undefined && !keepsSplits(layout, former);
}
