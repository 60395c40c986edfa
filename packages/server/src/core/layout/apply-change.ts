/**
 * Applies an operator's change to a layout: validates it, merges it with the change in progress, and stores the plan as
 * planned moves. Stateless. See docs/internals/membership.md.
 *
 * Invariant: a change that has nothing left to do returns the same layout object, so repeating a command is safe.
 */
import type { ChangeGoal, ClusterChange, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { EPOCH_MAX, hasLeader, nodeName, NODES_MAX } from '@kvorum/common';
import type { Quota } from '@kvorum/common/internal';
import { changedQuotas, intendedMembers, nodeNames, pluralize } from '@kvorum/common/internal';
import type { IsDown, Planner } from './moves.ts';
import { EVACUATE, hasQuorum, planMove, replan, replicationOf, without } from './moves.ts';
import { recover } from './recover.ts';
import type { ChangeOutcome, Refused } from './refusal.ts';
import { refuse, refuseUnknown, refuseUnsupported } from './refusal.ts';
import { cancelChange } from './roll-back.ts';
import type { Spare } from './roster.ts';
import {
  addNode,
  inheritPreference,
  isMember,
  leavingNodes,
  markNodes,
  nextEpoch,
  nodeIdsOf,
  sampleDown,
  targetNodes,
} from './roster.ts';
import type { SplitFacts } from './split.ts';
import { beginSplit, hasCommittedSplit, refuseDuringSplit } from './split.ts';
import { Vacancies } from './vacancies.ts';

interface WithFacts {
  /** The facts of the members that have answered. Default: none. */
  readonly facts?: readonly SplitFacts[];
}

type SetPartitions = Extract<ClusterChange, { type: 'partitions' }> & WithFacts;

/** A change whose addresses have been resolved to spares. */
export type ResolvedChange =
  | Exclude<ClusterChange, { type: 'add' | 'recover' | 'partitions' }>
  /** `spares` are those that the recovery may use. Default: none. */
  | (Extract<ClusterChange, { type: 'recover' }> & WithFacts & { readonly spares?: readonly Spare[] })
  | SetPartitions
  | { readonly type: 'add'; readonly spares: readonly Spare[] }
  /** Declares the node lost, and rebuilds its replicas on the spare. */
  | { readonly type: 'replace'; readonly node: NodeId; readonly spare: Spare };

export interface ChangeView {
  readonly isDown: IsDown;
  /** Whether the node reports a full disk. A drain gives it no replica, and no split starts. Default: no node does. */
  readonly isFull?: (node: NodeId) => boolean;
}

const CANCELLED =
  'the change was cancelled by "kvorum cluster cancel"; completed moves stay, repeat the command to resume';
const SPLIT_CANCELLED = 'the split was cancelled by "kvorum cluster cancel"; the partitions are as before';
const ADD_FIRST = 'add nodes first with "kvorum cluster add"';

export function applyChange(layout: Layout, change: ResolvedChange, view: ChangeView, plan?: Planner): ChangeOutcome {
  if (change.type === 'quotas') return setQuotas(layout, change.quotas);
  if (change.type === 'leaders') return setLeaders(layout, change.singleLeader);
  const refused = refuseUnsupported(layout) ?? (fitsSplit(layout, change) ? undefined : refuseDuringSplit(layout));
  if (refused !== undefined) return refused;
  const isDown = sampleDown(layout, (node) => view.isDown(node));
  switch (change.type) {
    case 'add':
      return add(layout, change.spares, isDown, plan);
    case 'drain':
      return drain(
        layout,
        change.nodes,
        isDown,
        sampleDown(layout, (node) => isDown(node) || view.isFull?.(node) === true),
        plan,
      );
    case 'rebalance':
      return rebalance(layout, isDown, plan);
    case 'replication':
      return setReplication(layout, change.factor, isDown, plan);
    case 'partitions':
      return setPartitions(layout, change, { ...view, isDown }, plan);
    case 'replace':
      return replace(layout, change.node, change.spare, isDown);
    case 'cancel':
      return { layout: cancelChange(layout, layout.goal?.partitions ? SPLIT_CANCELLED : CANCELLED) ?? layout };
    case 'recover':
      return recover(layout, change, isDown, change.spares ?? [], plan);
  }
}

/** Whether the change may be applied while a split is in progress. */
function fitsSplit(layout: Layout, change: ResolvedChange): boolean {
  if (change.type === 'partitions') return change.count === layout.goal?.partitions;
  return change.type === 'recover' || (change.type === 'cancel' && !hasCommittedSplit(layout));
}

function setQuotas(layout: Layout, changes: readonly Quota[]): ChangeOutcome {
  if (layout.epoch >= EPOCH_MAX) return refuse('the layout has reached its last epoch', 'out-of-range');
  const { quotas: former = [], ...unlimited } = layout;
  const quotas = changedQuotas(former, changes);
  if ('code' in quotas) return refuse(quotas.message);
  if (JSON.stringify(quotas) === JSON.stringify(former)) return { layout };
  return { layout: { ...unlimited, epoch: layout.epoch + 1, ...(quotas.length > 0 && { quotas }) } };
}

function setLeaders(layout: Layout, singleLeader: Layout['singleLeader']): ChangeOutcome {
  if (JSON.stringify(singleLeader) === JSON.stringify(layout.singleLeader)) return { layout };
  if (layout.epoch >= EPOCH_MAX) return refuse('the layout has reached its last epoch', 'out-of-range');
  const even = { ...without(layout, 'singleLeader'), epoch: layout.epoch + 1 };
  if (singleLeader === undefined) return { layout: even };
  return refuseSingleLeader(layout, singleLeader.preferred) ?? { layout: { ...even, singleLeader } };
}

function refuseSingleLeader(layout: Layout, preferred: NodeId | undefined): Refused | undefined {
  const leaderless = layout.groups.find(({ protocol }) => !hasLeader(protocol));
  if (leaderless !== undefined) {
    return refuse(
      `this cluster runs ${leaderless.protocol}, which has no leaders; only a cluster whose protocol has them can have a single leader`,
      'unsupported',
    );
  }
  if (preferred === undefined) return undefined;
  if (leavingNodes(layout).has(preferred))
    return refuse(`${nodeName(preferred)} is leaving the cluster; name a node that stays, or none`);
  return refuseUnknown(layout, [preferred]);
}

function add(layout: Layout, spares: readonly Spare[], isDown: IsDown, plan?: Planner): ChangeOutcome {
  const named = new Set(spares.map(({ instance }) => instance));
  const lost = layout.nodes.find(({ instance, leaving }) => leaving === 'lost' && named.has(instance));
  if (lost !== undefined) {
    return refuse(
      `${nodeName(lost.id)} was given up as lost; add it again when "kvorum cluster status" no longer lists it`,
    );
  }
  // Adding a node that is being drained ends its drain.
  let grown = markNodes(layout, undefined, ({ instance }) => named.has(instance));
  for (const spare of spares) if (!isMember(grown, spare)) grown = addNode(grown, spare);
  // After a cancellation or a rollback, the nodes may be members that still lack their share.
  if (grown === layout) return layout.failure === undefined ? { layout } : rebalance(layout, isDown, plan);
  return refuseTooMany(grown) ?? begin(layout, replan(grown, rebalancing(layout), isDown, plan), isDown);
}

function drain(
  layout: Layout,
  nodes: readonly NodeId[],
  isDown: IsDown,
  isUnfit: IsDown,
  plan?: Planner,
): ChangeOutcome {
  const wasAssigned = (id: NodeId): boolean => id >= 1 && id <= nodeIdsOf(layout).last;
  const unknown = refuseUnknown(
    layout,
    nodes.filter((id) => !wasAssigned(id)),
  );
  if (unknown !== undefined) return unknown;
  // Unlike a `dead` mark, this one stays if the node answers again.
  const marked = markNodes(layout, 'drained', ({ id, leaving }) => leaving !== 'lost' && nodes.includes(id));
  if (marked === layout) return { layout };

  const remaining = marked.nodes.length - leavingNodes(marked).size;
  const replication = replicationOf(layout);
  if (remaining < replication) {
    const lower = remaining > 0 ? ', or lower the factor with "kvorum cluster set replication"' : '';
    return refuse(
      `draining ${nodeNames(nodes)} would leave ${pluralize(remaining, 'node')}, fewer than the replication factor ${replication}; ${ADD_FIRST}${lower}`,
    );
  }
  const planned = replan(marked, rebalancing(layout), isUnfit, plan);
  const vacancies = new Vacancies(planned, isUnfit);
  const stuck = planned.groups.find((group) => !vacancies.canSettle(intendedMembers(group)));
  if (stuck !== undefined) {
    const down = marked.nodes.filter(({ id, leaving }) => leaving === undefined && isUnfit(id)).map(({ id }) => id);
    return refuse(
      `no live node can take the replica of group ${stuck.id} (down or full: ${nodeNames(down)}); bring those nodes back, or ${ADD_FIRST}`,
    );
  }
  return begin(layout, planned, isDown);
}

function rebalance(layout: Layout, isDown: IsDown, plan?: Planner): ChangeOutcome {
  if (layout.goal?.rebalance === true) return { layout };
  const planned = replan(layout, rebalancing(layout), isDown, plan);
  const isUnchanged = ({ id, members, move }: GroupLayout): boolean =>
    move === undefined && members[0] === layout.groups[id]?.members[0];
  return layout.goal === undefined && planned.groups.every(isUnchanged) ? { layout } : begin(layout, planned, isDown);
}

function setReplication(layout: Layout, factor: number, isDown: IsDown, plan?: Planner): ChangeOutcome {
  if (factor < 1) return refuse('the replication factor must be at least 1; choose an odd number, such as 3');
  if (factor % 2 === 0) {
    return refuse(
      `replication factor ${factor} is even, so it survives no more failures than ${factor - 1}; choose ${factor - 1} or ${factor + 1}`,
    );
  }
  const hasFactor = ({ members, move }: GroupLayout): boolean =>
    members.length === factor && (move?.members.length ?? factor) === factor;
  const goal = layout.goal?.replication;
  if (goal === undefined ? layout.groups.every(hasFactor) : goal === factor) return { layout };
  const live = targetNodes(layout, isDown).size;
  if (factor > live) {
    return refuse(
      `replication factor ${factor} needs ${pluralize(factor, 'node')}, but the cluster has ${live} live; ${ADD_FIRST}`,
    );
  }
  return begin(layout, replan(layout, { rebalance: true, replication: factor }, isDown, plan), isDown);
}

function setPartitions(
  layout: Layout,
  { count, facts = [] }: SetPartitions,
  view: ChangeView,
  plan?: Planner,
): ChangeOutcome {
  if (count === layout.goal?.partitions) return { layout };
  if (count !== layout.groups.length - 1)
    return beginSplit(layout, count, (node) => view.isFull?.(node) === true, facts);
  // The rebalance after the split may have been cancelled.
  const mayBeUneven = layout.failure !== undefined && layout.formerCounts !== undefined;
  return mayBeUneven ? rebalance(layout, view.isDown, plan) : { layout };
}

function replace(layout: Layout, node: NodeId, spare: Spare, isDown: IsDown): ChangeOutcome {
  if (isMember(layout, spare)) return { layout };
  const unknown = refuseUnknown(layout, [node]);
  if (unknown !== undefined) return unknown;
  if (!isDown(node)) return refuse(`${nodeName(node)} still answers; stop it first, or use "kvorum cluster drain"`);
  if (layout.nodes.some(({ id, leaving }) => id === node && leaving === 'lost')) {
    return refuse(`${nodeName(node)} has already been given up; use "kvorum cluster add" to add this server`);
  }
  const grown = markNodes(addNode(layout, spare), 'lost', ({ id }) => id === node);
  const swap = (member: NodeId): NodeId => (member === node ? nodeIdsOf(grown).last : member);
  const groups = layout.groups.map((group) => planMove(group, intendedMembers(group).map(swap)));
  const planned = { ...inheritPreference(grown, node, swap(node)), groups, goal: layout.goal ?? EVACUATE };
  return refuseTooMany(grown) ?? begin(layout, planned, isDown);
}

/** Makes `planned` the successor of `layout`, unless one of its moves could not start. */
function begin(layout: Layout, planned: Layout, isDown: IsDown): ChangeOutcome {
  const stuck = planned.groups.find(({ members, move }) => move?.state === 'planned' && !hasQuorum(members, isDown));
  if (stuck === undefined) return { layout: nextEpoch(layout, without(planned, 'failure')) };
  return refuse(
    `group ${stuck.id} has to move but has no live majority (down: ${nodeNames(stuck.members.filter(isDown))}); ` +
      'restart those nodes, or run "kvorum cluster recover" if they are permanently lost',
  );
}

function rebalancing({ goal }: Layout): ChangeGoal {
  return { ...goal, rebalance: true };
}

function refuseTooMany({ nodes }: Layout): Refused | undefined {
  if (nodes.length <= NODES_MAX) return undefined;
  return refuse(
    `a cluster has at most ${NODES_MAX} nodes, and this one would have ${nodes.length}; drain a node first`,
  );
}
