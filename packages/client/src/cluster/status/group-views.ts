/**
 * Derives the state of each group from the statuses of the nodes. Stateless.
 */
import type { GroupId, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { hasLeader, METADATA_GROUP } from '@kvorum/common';
import { rangeOf } from '@kvorum/common/internal';
import type { GroupStatus, NodeStatus } from './node-status.ts';
import type { NodeAnswer } from './node-answer.ts';
import { statusesOf } from './node-answer.ts';

/** @internal */
export type GroupState = 'ok' | 'no leader' | 'no majority' | 'leader does not answer' | 'does not serve';

/** @internal */
export interface GroupView {
  readonly id: GroupId;
  /** The first and last hash of its keys; undefined for the group that holds the layout. */
  readonly hashes: readonly [number, number] | undefined;
  readonly protocol: string;
  readonly members: readonly NodeId[];
  readonly silent: readonly NodeId[];
  /** False for a leaderless protocol. */
  readonly isLed: boolean;
  /** 0 if there is none. */
  readonly leader: NodeId;
  readonly state: GroupState;
  readonly ballot: number;
  readonly decidedIndex: number;
  readonly appliedIndex: number;
  /** The status of each replica that answered. */
  readonly reports: readonly { readonly node: NodeId; readonly status: GroupStatus }[];
  /** The status of the replica that has applied the most. One that lags may show what has already ended. */
  readonly latest: GroupStatus | undefined;
}

/** @internal */
export function viewGroups(layout: Layout, answers: readonly NodeAnswer[]): GroupView[] {
  const statuses = statusesOf(answers);
  const reports = layout.groups.map((): GroupView['reports'][number][] => []);
  for (const [node, { groups }] of statuses) for (const status of groups) reports[status.group]?.push({ node, status });
  return layout.groups.map((group) => viewGroup(layout, group, reports[group.id] ?? [], statuses));
}

function viewGroup(
  layout: Layout,
  { id, members, protocol }: GroupLayout,
  reports: GroupView['reports'],
  statuses: ReadonlyMap<NodeId, NodeStatus>,
): GroupView {
  const isLed = hasLeader(protocol);
  const { leader, state } = isLed ? findLeader(members, reports, statuses) : withoutLeader(reports);
  const own = reports.find((report) => report.node === leader)?.status;
  const most = (of: (status: GroupStatus) => number): number =>
    own === undefined ? Math.max(0, ...reports.map((report) => of(report.status))) : of(own);
  return {
    id,
    hashes: id === METADATA_GROUP ? undefined : rangeOf(layout, id),
    protocol,
    members,
    silent: members.filter((member) => !statuses.has(member)),
    isLed,
    leader,
    state,
    ballot: most((status) => status.ballot),
    decidedIndex: most((status) => status.decidedIndex),
    appliedIndex: most((status) => status.appliedIndex),
    reports,
    latest: reports.map(({ status }) => status).sort((a, b) => b.appliedIndex - a.appliedIndex)[0],
  };
}

/**
 * The state of a group under a leaderless protocol. There, each member that reaches enough others reports that it
 * leads.
 */
function withoutLeader(reports: GroupView['reports']): { leader: NodeId; state: GroupState } {
  return { leader: 0, state: reports.some(({ status }) => status.leading) ? 'ok' : 'does not serve' };
}

/**
 * The member that claims to lead with the highest ballot; otherwise a silent leader that its followers do not suspect.
 */
function findLeader(
  members: readonly NodeId[],
  reports: GroupView['reports'],
  statuses: ReadonlyMap<NodeId, NodeStatus>,
): { leader: NodeId; state: GroupState } {
  // Ballots are comparable only within a configuration.
  const byBallot = [...reports].sort(
    ({ status: a }, { status: b }) => (b.configuration ?? 0) - (a.configuration ?? 0) || b.ballot - a.ballot,
  );
  const claims = byBallot.find((report) => report.status.leading);
  const suspects = (by: NodeId): readonly NodeId[] => statuses.get(by)?.suspected ?? [];
  if (claims !== undefined) {
    const learners = reports.filter(({ status }) => status.learner === true).map(({ node }) => node);
    const counted = members.filter((member) => !suspects(claims.node).includes(member) && !learners.includes(member));
    return { leader: claims.node, state: counted.length * 2 > members.length ? 'ok' : 'no majority' };
  }
  const silentLeader = byBallot.find(
    ({ node, status }) =>
      status.leader !== 0 && !suspects(node).includes(status.leader) && !statuses.has(status.leader),
  );
  if (silentLeader !== undefined) return { leader: silentLeader.status.leader, state: 'leader does not answer' };
  return { leader: 0, state: 'no leader' };
}
