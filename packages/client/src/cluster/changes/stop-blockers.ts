/**
 * Decides from two successive surveys whether every group keeps a caught-up majority without some nodes. Pure
 * functions.
 *
 * A replica is caught up if it has applied, by the second survey, what its group had decided in the first. That needs
 * no idle moment. Invariant: a node that does not answer both surveys never counts.
 */
import type { GroupId, GroupLayout, NodeId } from '@kvorum/common';
import { hasLeader, nodeName } from '@kvorum/common';
import { scrubStatusOf } from '@kvorum/common/internal';
import type { GroupStatus, NodeStatus } from '../status/node-status.ts';
import type { StopBlocker } from '../cluster.ts';
import type { Survey } from '../status/survey.ts';

type Statuses = Survey['statuses'];
type Replicas = ReadonlyMap<NodeId, GroupStatus>;

/** Groups with the same reason share an entry. */
export function stopBlockers(
  stopped: readonly NodeId[],
  earlier: Statuses,
  { layout, statuses }: Survey,
): StopBlocker[] {
  const [before, now] = [replicasByGroup(earlier), replicasByGroup(statuses)];
  const groupsByReason = new Map<string, GroupId[]>();
  for (const group of layout.groups) {
    const decided = [...(before.get(group.id)?.values() ?? [])].map(({ decidedIndex }) => decidedIndex);
    const reason = blockerOf(group, stopped, statuses, now.get(group.id) ?? new Map(), Math.max(0, ...decided));
    if (reason !== undefined) groupsByReason.set(reason, [...(groupsByReason.get(reason) ?? []), group.id]);
  }
  return [...groupsByReason].map(([reason, groups]) => ({ groups, reason }));
}

function replicasByGroup(statuses: Statuses): ReadonlyMap<GroupId, Replicas> {
  const byGroup = new Map<GroupId, Map<NodeId, GroupStatus>>();
  for (const [node, { groups }] of statuses) {
    for (const replica of groups)
      byGroup.set(replica.group, (byGroup.get(replica.group) ?? new Map<NodeId, GroupStatus>()).set(node, replica));
  }
  return byGroup;
}

function blockerOf(
  { members, move, protocol, configuration = 0 }: GroupLayout,
  stopped: readonly NodeId[],
  statuses: Statuses,
  replicas: Replicas,
  decidedIndex: number,
): string | undefined {
  const newest = Math.max(configuration, ...[...replicas.values()].map((replica) => replica.configuration ?? 0));
  const [leader] = [...replicas.values()]
    .filter((replica) => replica.leading && (replica.configuration ?? 0) === newest)
    .sort((a, b) => b.ballot - a.ballot);
  // The leader enters a configuration before the layout records it.
  const voters = leader?.voters ?? members;
  const troubleOf = (node: NodeId): string | undefined => {
    const trouble = nodeTrouble(statuses.get(node));
    // A move completes only once its new members are caught up.
    if (trouble !== undefined || !voters.includes(node)) return trouble;
    const replica = replicas.get(node);
    if (replica === undefined) return 'has not opened its replica';
    if (replica.learner === true) return 'is recovering lost state';
    if (!hasLeader(protocol)) return replica.leading ? undefined : 'reaches no quorum';
    if (replica.leader === 0) return 'sees no leader';
    if (leader === undefined) return 'follows a leader that does not answer';
    return follows(replica, leader) && replica.appliedIndex >= decidedIndex ? undefined : 'has not caught up';
  };
  const present = majorityBlocker(voters, stopped, statuses, troubleOf);
  if (present !== undefined || move === undefined) return present;
  // The move may complete between this check and the stop.
  const next = majorityBlocker(move.members, stopped, statuses, troubleOf);
  return next && `after the move in progress, ${next}`;
}

function nodeTrouble(status: NodeStatus | undefined): string | undefined {
  if (status === undefined) return 'does not answer';
  if (status.raw['stopping'] === true || status.state === 'stopping') return 'is shutting down';
  if (status.state !== 'member') return 'does not run as a member';
  if (scrubStatusOf(status.raw['scrub']).damage.length > 0) return 'has a damaged file';
  return status.diskStalled || status.diskFull === true ? 'has a full or unresponsive disk' : undefined;
}

function follows(replica: GroupStatus, leader: GroupStatus): boolean {
  const reign = (status: GroupStatus): string =>
    JSON.stringify([status.configuration, status.ballot, status.acceptedBallot]);
  return replica.copiedBytes === undefined && reign(replica) === reign(leader);
}

function majorityBlocker(
  members: readonly NodeId[],
  stopped: readonly NodeId[],
  statuses: Statuses,
  troubleOf: (node: NodeId) => string | undefined,
): string | undefined {
  const isMajority = (nodes: readonly NodeId[]): boolean => 2 * nodes.length > members.length;
  const others = members.filter((node) => !stopped.includes(node));
  if (!isMajority(others)) return `${others.length} of ${members.length} replicas would remain, which is no majority`;
  const fit = others.filter((node) => troubleOf(node) === undefined);
  if (!isMajority(fit)) {
    const unfit = others.filter((node) => !fit.includes(node)).sort((a, b) => a - b);
    return unfit.map((node) => `${nodeName(node)} ${troubleOf(node)}`).join(', ');
  }
  // An election needs one node with links to a majority.
  const suspects = (by: NodeId, node: NodeId): boolean => statuses.get(by)?.suspected.includes(node) === true;
  const linkedTo = (hub: NodeId): NodeId[] => fit.filter((node) => !suspects(hub, node) && !suspects(node, hub));
  if (fit.some((hub) => isMajority(linkedTo(hub)))) return undefined;
  return `${[...fit]
    .sort((a, b) => a - b)
    .map(nodeName)
    .join(', ')} do not reach each other`;
}
