/**
 * Drives the change in progress, and starts healing. The leader of group 0 calls `coordinate` in every heartbeat round
 * and proposes the result by compare-and-swap. Stateless, so a new leader continues from the layout alone. See
 * docs/internals/membership.md.
 *
 * 1. It marks dead nodes, and takes back those that have returned.
 * 2. It cancels the moves that can no longer succeed, and removes leaving nodes that hold nothing.
 * 3. It plans again if needed, and clears the goal once a plan is empty.
 * 4. It starts planned moves, up to `movesPerNodeMax` per target, and first for the groups with the fewest live
 *    members. A move waits while a target is down, or while its old or its new members lack a quorum.
 *
 * A split (split.ts) suspends these steps, unless a node is dead or leaving. Healing then cancels a split that has not
 * committed. After the commit, it moves only the groups that the split no longer pins.
 *
 * Only a group's log knows whether a started move has reached its stop-sign. So a started move stays in the layout,
 * even if it is cancelled, until the group ends it or is recovered.
 *
 * Invariant: the planner runs only in a call that returns a layout, so a cluster that is idle or stuck costs one scan
 * of its groups.
 */
import type { GroupId, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import { commitSplit, newcomersOf, nodeNames } from '@kvorum/common/internal';
import { heal } from './heal.ts';
import type { IsDown, Planner } from './moves.ts';
import { cancelMove, EVACUATE, hasQuorum, hasStarted, replan, without } from './moves.ts';
import { refuseUnsupported } from './refusal.ts';
import type { Spare } from './roster.ts';
import { leavingNodes, markNodes, nextEpoch, removeNodes, sampleDown } from './roster.ts';
import { hasCommittedSplit } from './split.ts';
import { takeBack } from './take-back.ts';
import { Vacancies } from './vacancies.ts';

export interface CoordinatorView {
  /** Whether the node is suspected, and no other member reaches it either. */
  readonly isDown: IsDown;
  /**
   * Whether the node has a full disk or no link to the coordinator. It takes no replica, but counts towards quorums.
   * Default: none has.
   */
  readonly isUnfit?: (node: NodeId) => boolean;
  /** Whether the node has been silent for longer than a brief stall. Default: no node has. */
  readonly isLost?: (node: NodeId) => boolean;
  /** Whether the node has been silent for `--dead-after`. */
  readonly isDead: (node: NodeId) => boolean;
  readonly spares: readonly Spare[];
  /** The most started moves that may copy to one node at a time. */
  readonly movesPerNodeMax: number;
  /** The step of a split that the nodes' reports allow. Default: none. */
  readonly splitStep?: 'commit' | 'finish' | undefined;
  /** The groups that a committed split keeps from moving. Default: none. */
  readonly pinned?: readonly GroupId[];
}

/**
 * Returns the next layout, or undefined if there is nothing to do. Each step returns its argument if it changes
 * nothing.
 */
export function coordinate(layout: Layout, view: CoordinatorView, plan?: Planner): Layout | undefined {
  if (refuseUnsupported(layout) !== undefined) return undefined;
  return layout.goal?.partitions === undefined
    ? coordinateMoves(layout, view, plan)
    : coordinateSplit(layout, view, plan);
}

function coordinateSplit(layout: Layout, view: CoordinatorView, plan?: Planner): Layout | undefined {
  const isAnyDead = layout.nodes.some(({ id }) => view.isDead(id));
  if (hasCommittedSplit(layout)) {
    if (view.splitStep === 'finish' && layout.goal !== undefined)
      return nextEpoch(layout, { ...layout, goal: without(layout.goal, 'partitions') });
    return isAnyDead || leavingNodes(layout).size > 0 ? coordinateMoves(layout, view, plan) : undefined;
  }
  const healed = isAnyDead ? coordinateMoves(without(layout, 'goal'), view, plan) : undefined;
  const dead = healed?.nodes.filter(({ leaving }) => leaving === 'dead').map(({ id }) => id) ?? [];
  if (healed !== undefined && dead.length > 0) return { ...healed, failure: splitEndedByHealing(dead) };
  return view.splitStep === 'commit' ? nextEpoch(layout, commitSplit(layout)) : undefined;
}

function splitEndedByHealing(dead: readonly NodeId[]): string {
  return `the split was cancelled, because the cluster has to rebuild the replicas of ${nodeNames(dead.slice(0, 10))}; nothing was lost, repeat the command when that is done`;
}

function coordinateMoves(layout: Layout, view: CoordinatorView, plan?: Planner): Layout | undefined {
  const dead = new Set(layout.nodes.map(({ id }) => id).filter((id) => view.isDead(id)));
  const kept = keepRolledBackMembers(layout);
  const grown = takeBack(kept, view.spares);
  if (dead.size === 0 && grown.goal === undefined && leavingNodes(layout).size === 0) return undefined;
  const isSilent = sampleDown(layout, (node) => dead.has(node) || view.isDown(node));
  const isDown = sampleDown(layout, (node) => isSilent(node) || view.isUnfit?.(node) === true);

  const healed = heal(grown, dead, view.spares, isDown, isSilent);
  const isLost = (node: NodeId): boolean => view.isLost?.(node) === true;
  let next = removeEmptyNodes(cancelStalledRebuilds(cancelFutileMoves(healed, isSilent), isLost, isDown));
  if (healed !== kept || needsPlan(next, isDown) || needsOtherTarget(next, isDown))
    next = replan(next, next.goal ?? EVACUATE, isDown, plan);
  else next = finish(next, isDown, plan);
  next = startMoves(next, view, isDown, isSilent);
  return next === layout ? undefined : nextEpoch(layout, next);
}

/**
 * A rollback marks the nodes that hold nothing. If a move to one of them completes before its cancellation does, the
 * node stays.
 */
function keepRolledBackMembers(layout: Layout): Layout {
  if (layout.goal !== undefined) return layout;
  const isMember = (node: NodeId): boolean => layout.groups.some(({ members }) => members.includes(node));
  return markNodes(layout, undefined, ({ id, leaving }) => leaving === 'drained' && isMember(id));
}

/**
 * Cancels the futile moves. A started move is futile if it copies to a leaving node, or if silent leaving nodes leave
 * its target members without a quorum.
 */
function cancelFutileMoves(layout: Layout, isSilent: IsDown): Layout {
  const leaving = leavingNodes(layout);
  const isFutile = (group: GroupLayout): boolean =>
    group.move?.state === 'copying' &&
    (newcomersOf(group).some((node) => leaving.has(node)) ||
      !hasQuorum(group.move.members, (node) => leaving.has(node) && isSilent(node)));
  if (!layout.groups.some(isFutile)) return layout;
  return { ...layout, groups: layout.groups.map((group) => (isFutile(group) ? cancelMove(group) : group)) };
}

/**
 * The rebuilding of a lost replica does not wait for a target that is lost too, such as a dead spare, if a live node
 * can take it.
 */
function cancelStalledRebuilds(layout: Layout, isLost: IsDown, isDown: IsDown): Layout {
  const leaving = leavingNodes(layout);
  const vacancies = new Vacancies(layout, isDown);
  const isStalled = (group: GroupLayout): boolean =>
    group.move?.state !== 'cancelled' &&
    newcomersOf(group).some(isLost) &&
    group.members.some((node) => leaving.has(node) && isDown(node)) &&
    vacancies.canSettle(group.members);
  if (!layout.groups.some(isStalled)) return layout;
  return { ...layout, groups: layout.groups.map((group) => (isStalled(group) ? cancelMove(group) : group)) };
}

/** Removes the leaving nodes that no group or move names. */
function removeEmptyNodes(layout: Layout): Layout {
  const empty = new Set(leavingNodes(layout));
  for (const { members, move } of layout.groups) {
    for (const node of [...members, ...(move?.members ?? [])]) empty.delete(node);
  }
  return removeNodes(layout, empty);
}

/**
 * Whether a group lacks a move that it needs and can have: its last move was cancelled, or a target has become
 * available.
 */
function needsPlan(layout: Layout, isDown: IsDown): boolean {
  const vacancies = new Vacancies(layout, isDown);
  return layout.groups.some(({ members, move }) => move === undefined && vacancies.canImprove(members));
}

/**
 * Whether the rebuilding of a lost replica waits for a target that has gone down, while a live node could take it.
 * Other moves wait for their target. So does a move to a node without replicas, which may have been added a moment ago
 * and not have connected yet.
 */
function needsOtherTarget(layout: Layout, isDown: IsDown): boolean {
  const vacancies = new Vacancies(layout, isDown);
  const holders = new Set(layout.groups.flatMap(({ members }) => members));
  const leaving = leavingNodes(layout);
  return layout.groups.some(
    (group) =>
      group.move?.state === 'planned' &&
      group.members.some((node) => leaving.has(node) && isDown(node)) &&
      newcomersOf(group).some((node) => holders.has(node) && isDown(node)) &&
      vacancies.canSettle(group.members),
  );
}

/** Once all moves have ended and all groups are settled, plans once more, and clears the goal if that plan is empty. */
function finish(layout: Layout, isDown: IsDown, plan?: Planner): Layout {
  const vacancies = new Vacancies(layout, isDown);
  const isDone = ({ members, move, recovery }: GroupLayout): boolean =>
    move === undefined && recovery?.source === undefined && vacancies.isSettled(members);
  if (layout.goal === undefined || hasCommittedSplit(layout) || !layout.groups.every(isDone)) return layout;
  const planned = replan(layout, layout.goal, isDown, plan);
  return planned.groups.every(isDone) ? without(planned, 'goal') : planned;
}

function startMoves(layout: Layout, view: CoordinatorView, isDown: IsDown, isSilent: IsDown): Layout {
  const { movesPerNodeMax, pinned = [] } = view;
  const inFlight = new Map<NodeId, number>();
  const reserve = (group: GroupLayout): void => {
    for (const node of newcomersOf(group)) inFlight.set(node, (inFlight.get(node) ?? 0) + 1);
  };
  const hasCapacity = (group: GroupLayout): boolean =>
    newcomersOf(group).every((node) => !isDown(node) && (inFlight.get(node) ?? 0) < movesPerNodeMax);
  layout.groups.filter(hasStarted).forEach(reserve);

  const ready = layout.groups.filter(
    (group) => isReady(group, isSilent) && hasCapacity(group) && !pinned.includes(group.id),
  );
  if (ready.length === 0) return layout;
  const groups = [...layout.groups];
  for (const group of ready.sort(byUrgency(leavingNodes(layout), isSilent))) {
    if (group.move === undefined || !hasCapacity(group)) continue;
    reserve(group);
    groups[group.id] = { ...group, move: { ...group.move, state: 'copying' } };
  }
  return { ...layout, groups };
}

/** Whether the group has a planned move, and a quorum before and after it. */
function isReady({ members, move, recovery }: GroupLayout, isDown: IsDown): boolean {
  if (move?.state !== 'planned' || recovery?.source !== undefined) return false;
  return hasQuorum(members, isDown) && hasQuorum(move.members, isDown);
}

/** Fewest live members first, then groups with a leaving member. Among equals, the metadata group is last. */
function byUrgency(leaving: ReadonlySet<NodeId>, isDown: IsDown): (a: GroupLayout, b: GroupLayout) => number {
  const live = ({ members }: GroupLayout): number => members.filter((node) => !isDown(node)).length;
  const drains = ({ members }: GroupLayout): number => Number(members.some((node) => leaving.has(node)));
  const isMetadata = ({ id }: GroupLayout): number => Number(id === METADATA_GROUP);
  return (a, b) => live(a) - live(b) || drains(b) - drains(a) || isMetadata(a) - isMetadata(b);
}
