/**
 * Decides which dead nodes to evict, and which spares replace them. Stateless.
 *
 * Healing begins only if one of the node's groups has a quorum. It only rebuilds the missing replicas, and avoids nodes
 * that recently had a full disk. A new coordinator waits before it judges a node, because it may have been cut off
 * itself.
 *
 * Invariants: a node is marked `dead` only if live nodes can take all its replicas, so healing never lowers a group's
 * size. It has that mark only while its groups can stay spread over their hosts (lacking-hosts.ts).
 */
import type { Layout, NodeId, NodeLayout } from '@kvorum/common';
import { intendedMembers } from '@kvorum/common/internal';
import { lackingHosts, wouldGiveMajority } from './lacking-hosts.ts';
import type { IsDown } from './moves.ts';
import { hasQuorum } from './moves.ts';
import type { Spare } from './roster.ts';
import { addNode, leavingNodes, markNodes, targetNodes, usableSpares } from './roster.ts';
import { restoreSpread } from './take-back.ts';
import { Vacancies } from './vacancies.ts';

/**
 * Marks the dead nodes that can be healed, and unmarks those that answer again. Returns the same layout if there are
 * none. `isDown` rules out targets, and includes full disks; `isSilent` decides quorums.
 */
export function heal(
  layout: Layout,
  dead: ReadonlySet<NodeId>,
  spares: readonly Spare[],
  isDown: IsDown,
  isSilent: IsDown,
): Layout {
  const returned = layout.nodes.filter(({ id, leaving }) => leaving === 'dead' && !isSilent(id));
  let healed = restoreSpread(
    markNodes(layout, undefined, (node) => returned.includes(node)),
    returned,
  );
  healed = suspendHealing(healed, isDown);
  for (const node of healed.nodes) if (dead.has(node.id)) healed = giveUp(healed, node, spares, isDown, isSilent);
  return healed;
}

/** Unmarks the dead nodes whose targets on a suitable host have failed since. The next plan would use any other. */
function suspendHealing(layout: Layout, isDown: IsDown): Layout {
  const lacking = lackingHosts(layout, [...leavingNodes(layout)], isDown);
  return markNodes(layout, undefined, ({ id }) => lacking.includes(id));
}

function giveUp(layout: Layout, node: NodeLayout, spares: readonly Spare[], isDown: IsDown, isSilent: IsDown): Layout {
  const groups = layout.groups.filter((group) => intendedMembers(group).includes(node.id));
  const marked = markNodes(layout, 'dead', ({ id, leaving }) => id === node.id && leaving === undefined);
  const mayUseMembers = marked === layout || lackingHosts(marked, [node.id], isDown).length === 0;
  if (groups.length === 0) return mayUseMembers ? marked : layout;
  // Without a quorum no replica can move, and a spare would be wasted.
  if (!groups.some(({ members }) => hasQuorum(members, isSilent))) return layout;

  const hasTargets = (candidate: Layout): boolean => {
    const vacancies = new Vacancies(candidate, isDown);
    return groups.every((group) => vacancies.canSettle(intendedMembers(group)));
  };
  // A node that is already leaving has had its spare. It gets another one only if its targets have failed since.
  if (node.leaving !== undefined && hasTargets(layout)) return layout;
  // A cancellation clears the mark, but the spare stays a member.
  const hasHadSpare = layout.failure !== undefined && hasRoomFor(layout, node.id, isDown);
  if (hasHadSpare && mayUseMembers && hasTargets(marked)) return marked;
  const peers = groups.flatMap(intendedMembers).filter((id) => !isSilent(id));
  const spare = usableSpares(layout, spares, [node.zone], peers).find(
    (each) => !wouldGiveMajority(addNode(marked, each), isDown),
  );
  if (spare === undefined && !mayUseMembers) return layout;
  const healed = spare === undefined ? marked : addNode(marked, spare);
  return hasTargets(healed) ? healed : layout;
}

/** Whether one live node could take all replicas of the dead one, and hold no more than the fullest node does. */
function hasRoomFor(layout: Layout, dead: NodeId, isDown: IsDown): boolean {
  const loadOf = (node: NodeId): number => layout.groups.filter(({ members }) => members.includes(node)).length;
  const loads = [...targetNodes(layout, isDown)].map(loadOf);
  return Math.min(...loads) + loadOf(dead) <= Math.max(...loads) + 1;
}
