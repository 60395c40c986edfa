/** Restores the zone spread that self-healing reduced, when nodes of the missing zone return. Stateless; the caller plans the moves. */
import type { Layout } from '@kvorum/common';
import { intendedMembers } from '@kvorum/common/internal';
import { hasStarted } from './moves.ts';
import type { Spare } from './roster.ts';
import { addNode, removalOf, usableSpares } from './roster.ts';

/** Adds the spares that self-healing removed and that improve the spread. Returns the same layout if there are none. */
export function takeBack(layout: Layout, spares: readonly Spare[]): Layout {
  const returned = spares.filter(
    (spare) => removalOf(layout, spare.instance) === 'dead' && improvesSpread(layout, spare),
  );
  const added = usableSpares(layout, returned);
  return restoreSpread(added.reduce(addNode, layout), added);
}

/** Makes a rebalance the goal, if one of these members improves the spread. */
export function restoreSpread(layout: Layout, returned: readonly Spare[]): Layout {
  if (!returned.some((node) => improvesSpread(layout, node))) return layout;
  return { ...layout, goal: { ...layout.goal, rebalance: true } };
}

/** Whether some group has at least two members more in another zone than in the node's. */
function improvesSpread({ nodes, groups }: Layout, { zone }: Spare): boolean {
  const zoneOf = new Map(nodes.map((node) => [node.id, node.zone]));
  return groups.some((group) => {
    const zones = (hasStarted(group) ? intendedMembers(group) : group.members).map((node) => zoneOf.get(node));
    const countIn = (wanted: Spare['zone']): number => zones.filter((each) => each === wanted).length;
    return zones.some((other) => countIn(other) >= countIn(zone) + 2);
  });
}
