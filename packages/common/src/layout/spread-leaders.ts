/**
 * Chooses the preferred leader of each group, which is its first member. Stateless.
 */
import type { NodeId } from '../ids.ts';
import { assign } from './assign.ts';
import type { Computation } from './computation.ts';

/**
 * Reorders the fewest groups so that nodes lead as evenly as their memberships allow. A group none of whose members
 * `mayLead` keeps its order.
 */
export function* spreadLeaders(
  groups: readonly (readonly NodeId[])[],
  mayLead: (node: NodeId, group: number) => boolean = () => true,
): Computation<readonly (readonly NodeId[])[]> {
  const leaders = yield* assign(
    groups.map((members, group) => {
      const candidates = members.filter((node) => mayLead(node, group));
      return { fixed: [], candidates, count: Math.min(1, candidates.length), current: members.slice(0, 1) };
    }),
  );
  const ordered = groups.map((members, group) => [...new Set([...(leaders[group] ?? []), ...members])]);
  return ordered;
}
