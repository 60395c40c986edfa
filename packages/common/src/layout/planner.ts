/**
 * Plans the members of every group from the present ones. Stateless and deterministic. See
 * docs/internals/membership.md.
 *
 * It first chooses the members (assign.ts), and then reorders the fewest groups that even out the preferred leaders.
 * Group 0 has almost no load, so both steps first even out the partitions alone. Group 0 then takes the nodes that hold
 * the fewest replicas, and as its leader the member that leads the fewest groups.
 *
 * A replica without a possible target stays on its leaving node. A node that is only down keeps its replicas, but is
 * the first to lose them when a group shrinks.
 *
 * Invariants: a node that is leaving or down gains no replica. A group shrinks only if the goal says so. Planning a
 * plan changes nothing.
 */
import type { NodeId } from '../ids.ts';
import type { Choice } from './assign.ts';
import { assign } from './assign.ts';
import type { Computation } from './computation.ts';
import { complete } from './computation.ts';
import type { ChangeGoal, NodeLayout } from './layout.ts';
import { spreadLeaders } from './spread-leaders.ts';
import type { LocatedNode } from './topology.ts';
import { Topology } from './topology.ts';

/** Takes the members of each group and returns the planned ones, in order of preference as leader. @internal */
export function planPlacement(...input: Parameters<typeof computePlacement>): readonly (readonly NodeId[])[] {
  return complete(computePlacement(...input));
}

/** Like `planPlacement`, but interruptible. @internal */
export function* computePlacement(
  nodes: readonly (LocatedNode & Pick<NodeLayout, 'leaving'>)[],
  groups: readonly (readonly NodeId[])[],
  goal: ChangeGoal,
  isDown: (node: NodeId) => boolean = () => false,
): Computation<readonly (readonly NodeId[])[]> {
  const leaving = new Set(nodes.filter((node) => node.leaving !== undefined).map(({ id }) => id));
  const targets = nodes.map(({ id }) => id).filter((id) => !leaving.has(id) && !isDown(id));
  const pool = { targets: targets.sort((a, b) => a - b), isTarget: new Set(targets), leaving, isDown };
  const choices: Choice[] = [];
  for (const members of groups) {
    choices.push(choiceFor(members, goal, pool));
    yield targets.length;
  }
  const chosen = yield* assign(choices, new Topology(nodes));
  const placed = choices.map(({ current, fixed }, group) => inPlaceOf(current, [...fixed, ...(chosen[group] ?? [])]));
  // A node that is down keeps its share of the leaders for when it returns, but gains none.
  return yield* spreadLeaders(
    placed,
    (id, group) => pool.isTarget.has(id) || (!leaving.has(id) && placed[group]?.[0] === id),
  );
}

interface Pool {
  /** The nodes that may gain replicas. */
  readonly targets: readonly NodeId[];
  readonly isTarget: ReadonlySet<NodeId>;
  readonly leaving: ReadonlySet<NodeId>;
  readonly isDown: (node: NodeId) => boolean;
}

/** Decides which members of a group stay in any case, and which nodes compete for its other places. */
function choiceFor(current: readonly NodeId[], goal: ChangeGoal, { targets, isTarget, leaving, isDown }: Pool): Choice {
  const size = goal.replication ?? current.length;
  const live = current.filter((id) => isTarget.has(id));
  if (live.length > size) return { current, fixed: [], candidates: goal.rebalance ? targets : live, count: size };

  const down = current.filter((id) => !isTarget.has(id) && !leaving.has(id)).slice(0, size - live.length);
  const count = Math.min(size - down.length, targets.length);
  const stranded = current
    .filter((id) => leaving.has(id))
    .sort((a, b) => Number(isDown(a)) - Number(isDown(b)))
    .slice(0, size - down.length - count);
  if (goal.rebalance) return { current, fixed: [...down, ...stranded], candidates: targets, count };
  const candidates = targets.filter((id) => !live.includes(id));
  return { current, fixed: [...live, ...down, ...stranded], candidates, count: count - live.length };
}

/** Orders `next` so that members keep their rank, and a newcomer takes the rank of a member that it replaces. */
function inPlaceOf(current: readonly NodeId[], next: readonly NodeId[]): NodeId[] {
  const newcomers = next.filter((id) => !current.includes(id));
  const ranked = current.flatMap((id) => (next.includes(id) ? [id] : newcomers.splice(0, 1)));
  return [...ranked, ...newcomers];
}
