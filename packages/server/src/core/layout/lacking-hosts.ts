/**
 * Decides whether self-healing may rebuild a dead node's replicas on the remaining members. Stateless.
 *
 * If one of three hosts fails, the other two could take its replicas. Each would then hold half as much data again,
 * and every group would have its majority on one machine. Healing waits instead.
 *
 * The coordinator checks this before each plan, and clears the node's mark if the suitable targets have failed since. A
 * node whose moves already concentrate a group is exempt, because a spare or an operator has caused those moves.
 */
import type { GroupLayout, Layout, NodeId } from '@kvorum/common';
import { Topology } from '@kvorum/common/internal';
import type { IsDown } from './moves.ts';
import { presentMembers } from './moves.ts';
import { leavingNodes, targetNodes } from './roster.ts';

/**
 * Returns the nodes marked `dead` whose healing would concentrate a group, beyond what an operator or a spare has
 * overridden. The layout does not name the node that a spare has replaced, but that node's moves show the override.
 */
export function lackingHosts(layout: Layout, among: readonly NodeId[], isDown: IsDown): NodeId[] {
  const topology = new Topology(layout.nodes);
  if (!topology.hasSharedHosts) return [];
  const droppedDespiteHosts = ({ members, move }: GroupLayout): NodeId[] =>
    move && topology.concentrates(members, move.members) ? members.filter((id) => !move.members.includes(id)) : [];
  const overridden = new Set([
    ...layout.nodes.filter(({ leaving }) => leaving === 'drained' || leaving === 'lost').map(({ id }) => id),
    ...layout.groups.flatMap(droppedDespiteHosts),
  ]);

  const leaving = leavingNodes(layout);
  const targets = [...targetNodes(layout, isDown)];
  const wouldConcentrate = (members: readonly NodeId[]): boolean => {
    const unhealed = topology.refill(members, (id) => leaving.has(id) && overridden.has(id), targets);
    const healed = topology.refill(members, (id) => leaving.has(id), targets);
    return topology.concentrates(unhealed, healed);
  };
  const groups = layout.groups.map(presentMembers);
  return among
    .filter((node) => leaving.has(node) && !overridden.has(node))
    .filter((node) => groups.some((members) => members.includes(node) && wouldConcentrate(members)));
}
