/**
 * Restores the spread that self-healing reduced, when nodes of the missing zone or host return. Stateless; the caller
 * plans the moves.
 */
import type { Layout } from '@kvorum/common';
import { Topology } from '@kvorum/common/internal';
import { presentMembers } from './moves.ts';
import type { Spare } from './roster.ts';
import { addNode, nodeIdsOf, removalOf, usableSpares } from './roster.ts';

/** Adds the spares that self-healing removed and that improve the spread. Returns the same layout if there are none. */
export function takeBack(layout: Layout, spares: readonly Spare[]): Layout {
  const returned = spares.filter(
    (spare) => removalOf(layout, spare.instance) === 'dead' && improvesSpread(layout, spare),
  );
  if (returned.length === 0) return layout;
  const added = usableSpares(layout, returned);
  return restoreSpread(added.reduce(addNode, layout), added);
}

/** Makes a rebalance the goal, if one of these members improves the spread. */
export function restoreSpread(layout: Layout, returned: readonly Spare[]): Layout {
  if (!returned.some((node) => improvesSpread(layout, node))) return layout;
  return { ...layout, goal: { ...layout.goal, rebalance: true } };
}

/** Whether some group would be spread better with a node at this place instead of one of its members. */
function improvesSpread(layout: Layout, { zone, address }: Spare): boolean {
  const id = nodeIdsOf(layout).last + 1;
  const topology = new Topology([...layout.nodes, { id, zone, address }]);
  return layout.groups.map(presentMembers).some((members) =>
    members.some((member) => {
      const others = members.filter((node) => node !== member);
      return topology.compare(others, id, member) < 0;
    }),
  );
}
