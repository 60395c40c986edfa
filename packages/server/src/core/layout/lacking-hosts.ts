/**
 * Decides whether the hosts allow self-healing to rebuild a dead node's replicas. Stateless.
 *
 * 1. Healing never gives one host the majority of a group, because an acknowledged write could then exist on one
 *    machine only.
 * 2. Without a spare, it does not leave a group on fewer hosts either. If one of three hosts fails, the other two would
 *    each hold half as much data again.
 *
 * The coordinator checks this before each plan, and clears the node's mark if the suitable targets have failed since. A
 * node whose moves already break a rule is exempt from it, because an operator or a spare has caused those moves.
 */
import type { Layout, NodeId } from '@kvorum/common';
import { Topology } from '@kvorum/common/internal';
import type { IsDown } from './moves.ts';
import { presentMembers } from './moves.ts';
import { leavingNodes, targetNodes } from './roster.ts';

/** The methods of `Topology` that test rule 1 alone, and both rules. */
type Harm = 'givesMajority' | 'concentrates';

/** Returns the nodes marked `dead` whose healing by the members would break either rule. */
export function lackingHosts(layout: Layout, among: readonly NodeId[], isDown: IsDown): NodeId[] {
  const harms: readonly Harm[] = ['givesMajority', 'concentrates'];
  return harms.flatMap((harm) => harmedBy(harm, layout, among, isDown, droppedDespite(harm, layout)));
}

/** Whether the healing of any node that is marked `dead` would break rule 1. A spare can take replicas of them all. */
export function wouldGiveMajority(layout: Layout, isDown: IsDown): boolean {
  return harmedBy('givesMajority', layout, [...leavingNodes(layout)], isDown, []).length > 0;
}

/** The layout does not name the node that a spare or a replacement succeeds, but that node's moves show it. */
function droppedDespite(harm: Harm, { nodes, groups }: Layout): NodeId[] {
  const topology = new Topology(nodes);
  return groups.flatMap(({ members, move }) =>
    move && topology[harm](members, move.members) ? members.filter((id) => !move.members.includes(id)) : [],
  );
}

function harmedBy(
  harm: Harm,
  layout: Layout,
  among: readonly NodeId[],
  isDown: IsDown,
  dropped: readonly NodeId[],
): NodeId[] {
  const topology = new Topology(layout.nodes);
  if (!topology.hasSharedHosts) return [];
  const removedByOperator = layout.nodes.filter(({ leaving }) => leaving === 'drained' || leaving === 'lost');
  const exempt = new Set([...removedByOperator.map(({ id }) => id), ...dropped]);

  const leaving = leavingNodes(layout);
  const targets = [...targetNodes(layout, isDown)];
  const isHarmed = (members: readonly NodeId[]): boolean => {
    const unhealed = topology.refill(members, (id) => leaving.has(id) && exempt.has(id), targets);
    const healed = topology.refill(members, (id) => leaving.has(id), targets);
    return topology[harm](unhealed, healed);
  };
  const groups = layout.groups.map(presentMembers);
  return among
    .filter((node) => leaving.has(node) && !exempt.has(node))
    .filter((node) => groups.some((members) => members.includes(node) && isHarmed(members)));
}
