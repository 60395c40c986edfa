/**
 * Reads and writes the moves of a layout. Stateless; no function here changes the epoch.
 *
 * Invariant: a started move is never removed and its members never change. It can only be cancelled.
 */
import type { ChangeGoal, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { planPlacement } from '@kvorum/common';
import { intendedMembers, Topology } from '@kvorum/common/internal';

export type IsDown = (node: NodeId) => boolean;

/** The members of each group. */
export type Placement = readonly (readonly NodeId[])[];

export type Planner = typeof planPlacement;

/** The goal of a change that only moves the replicas of leaving nodes. */
export const EVACUATE: ChangeGoal = { rebalance: false };

export function hasStarted({ move }: GroupLayout): boolean {
  return move !== undefined && move.state !== 'planned';
}

/** The members that a plan starts from: a started move counts as done. */
export function presentMembers(group: GroupLayout): readonly NodeId[] {
  return hasStarted(group) ? intendedMembers(group) : group.members;
}

export function hasQuorum(members: readonly NodeId[], isDown: IsDown): boolean {
  return 2 * members.filter((node) => !isDown(node)).length > members.length;
}

/** The number of members that groups have, or will have after the change in progress. */
export function replicationOf({ goal, groups }: Layout): number {
  return goal?.replication ?? Math.max(...groups.map((group) => intendedMembers(group).length));
}

/**
 * Sets the goal and replaces all planned moves by a new plan. A started move counts as done. If its group has to move
 * again, that move is planned when the started one has ended.
 */
export function replan(layout: Layout, goal: ChangeGoal, isDown: IsDown, plan: Planner = planPlacement): Layout {
  const present = layout.groups.map(presentMembers);
  const planned = planSparingLiveNodes(layout, present, goal, isDown, plan);
  return { ...layout, goal, groups: layout.groups.map((group) => planMove(group, planned[group.id] ?? group.members)) };
}

/**
 * The planner leaves the replicas of a node that is down in place. If it takes a group from a live member, a member of
 * the same zone that is down gives way instead, unless that worsens the spread over hosts. The same copy then adds a
 * live replica. Each round takes a replica from a node that is down, so the loop ends.
 */
function planSparingLiveNodes(
  { nodes }: Layout,
  present: Placement,
  goal: ChangeGoal,
  isDown: IsDown,
  plan: Planner,
): Placement {
  const topology = new Topology(nodes);
  const staying = new Set(nodes.filter(({ leaving }) => leaving === undefined).map(({ id }) => id));
  const keepsSpread = (members: readonly NodeId[], down: NodeId, live: NodeId): boolean => {
    const others = members.filter((node) => node !== down);
    return topology.zoneOf(live) === topology.zoneOf(down) && topology.compare(others, live, down) <= 0;
  };
  const spareLiveMember = (members: readonly NodeId[], group: number): readonly NodeId[] => {
    const dropped =
      present[group]?.filter((node) => staying.has(node) && !isDown(node) && !members.includes(node)) ?? [];
    for (const live of dropped) {
      const down = members.find((node) => staying.has(node) && isDown(node) && keepsSpread(members, node, live));
      if (down !== undefined) return members.map((node) => (node === down ? live : node));
    }
    return members;
  };
  for (let start = present; ;) {
    const planned = plan(nodes, start, goal, isDown);
    start = planned.map(spareLiveMember);
    if (start.every((members, group) => members === planned[group])) return planned;
  }
}

/**
 * Plans the group's move to these members, unless it has a started move. A mere change of order takes effect at once.
 */
export function planMove(group: GroupLayout, members: readonly NodeId[]): GroupLayout {
  if (hasStarted(group)) return group;
  const isSameSet = members.length === group.members.length && members.every((node) => group.members.includes(node));
  return isSameSet ? { ...without(group, 'move'), members } : { ...group, move: { members, state: 'planned' } };
}

/** Drops the group's move if it is planned, and cancels it if it is copying. */
export function cancelMove(group: GroupLayout): GroupLayout {
  if (group.move?.state === 'copying') return { ...group, move: { ...group.move, state: 'cancelled' } };
  return group.move?.state === 'planned' ? without(group, 'move') : group;
}

/** A copy without an optional field, so that it equals its decoded form. */
export function without<T extends object, Key extends keyof T>(object: T, key: Key): Omit<T, Key> {
  return Object.fromEntries(Object.entries(object).filter(([name]) => name !== key)) as Omit<T, Key>;
}
