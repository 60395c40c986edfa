/**
 * Plans the recovery from a lost quorum, from the survivors' reports. Pure functions.
 *
 * Invariants: a group with a live majority of its latest voters is left alone; the source of a group holds every entry
 * that any survivor knows to be decided. A group without a replica comes from an ancestor that has yet to make its cut.
 */
import type { ClusterChange, GroupId, GroupLayout, NodeId } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import { ancestorOf, countsOf, firstSplitsOf } from '@kvorum/common/internal';
import type { GroupStatus } from './node-status.ts';
import type { GroupRecoveryPlan, RecoveryPlan } from '../cluster.ts';
import type { Survey } from './node-answer.ts';

export type Recovery = Extract<ClusterChange, { type: 'recover' }>;

type Report = GroupStatus & { readonly node: NodeId };

/** Returns what a recovery would abandon. The survey must have at least one answer. */
export function planRecovery(survey: Survey): RecoveryPlan {
  const { layout, statuses } = survey;
  return {
    clusterId: layout.clusterId,
    lost: layout.nodes
      .filter(({ id }) => !statuses.has(id))
      .map(({ id, address }) => ({ id, address: formatAddress(address) })),
    groups: layout.groups.flatMap((group) => planGroup(survey, group) ?? []),
  };
}

export function recoveryChange({ layout, statuses }: Survey, { lost, groups }: RecoveryPlan): Recovery {
  const reports = [...statuses.values()].flatMap((status) => status.groups);
  return {
    type: 'recover',
    epoch: layout.epoch,
    lost: lost.map(({ id }) => id),
    revision: reports.reduce((highest, { revision = 0 }) => Math.max(highest, revision), 0),
    groups: groups.map(({ group, to }) => ({ group, members: to, learners: learnersOf(statuses, group) })),
  };
}

function planGroup(survey: Survey, group: GroupLayout): GroupRecoveryPlan | undefined {
  const { statuses } = survey;
  const { id } = group;
  const reports = reportsOf(survey, id);
  const voters = votersOf(group, reports);
  const survivors = voters.filter((node) => statuses.has(node));
  const voting = survivors.filter((node) => !learnersOf(statuses, id).includes(node));
  if (2 * voting.length > voters.length) return undefined;

  const own = sourceAmong(reports);
  const source = holdsData(own) ? own : (uncutAncestorOf(survey, id) ?? own);
  const live = [...statuses.keys()];
  const first = source?.node ?? survivors[0] ?? live[id % live.length] ?? 0;
  // A learner could never catch up among so few voters, so it is left out. It rejoins as a newcomer.
  const to = [first, ...voting.filter((node) => node !== first)];
  return { group: id, from: voters, to, revision: source?.logLength === 0 ? undefined : source?.revision };
}

/** The group's replicas, the most recent first. */
function reportsOf({ statuses }: Survey, id: GroupId): Report[] {
  return [...statuses]
    .flatMap(([node, { groups }]) => groups.filter((each) => each.group === id).map((report) => ({ ...report, node })))
    .sort(mostRecentFirst);
}

function sourceAmong(reports: readonly Report[]): Report | undefined {
  const decidedIndex = Math.max(...reports.map((report) => report.decidedIndex));
  return reports.find(({ logLength = 0 }) => logLength >= decidedIndex);
}

function holdsData(report: Report | undefined): report is Report {
  return (report?.logLength ?? 0) > 0;
}

/**
 * The replica from whose cut the group will come. Only an ancestor's source counts, because a replica snapshot may take
 * any other replica past the cut.
 */
function uncutAncestorOf(survey: Survey, id: GroupId): Report | undefined {
  const counts = countsOf(survey.layout);
  for (let splits = firstSplitsOf(counts, id) - 1; splits >= 0; splits -= 1) {
    const source = sourceAmong(reportsOf(survey, ancestorOf(counts, id, splits)));
    if (holdsData(source)) return (source.splits ?? 0) <= splits ? source : undefined;
  }
  return undefined;
}

/** The group's latest voters. Its replicas may have entered a configuration that the layout does not have yet. */
export function votersOf(
  { members, configuration = 0 }: GroupLayout,
  reports: readonly GroupStatus[],
): readonly NodeId[] {
  const [latest] = reports.toSorted(mostRecentFirst);
  return (latest?.configuration ?? 0) > configuration ? (latest?.voters ?? members) : members;
}

export function learnersOf(statuses: Survey['statuses'], id: GroupId): NodeId[] {
  return [...statuses]
    .filter(([, { groups }]) => groups.some(({ group, learner }) => group === id && learner === true))
    .map(([node]) => node);
}

/** Orders replicas by how recent their logs are, as a new leader does when it adopts a log. */
function mostRecentFirst(a: GroupStatus, b: GroupStatus): number {
  const [ofA, ofB] = [rankOf(a), rankOf(b)];
  return ofB.map((value, place) => value - (ofA[place] ?? 0)).find((difference) => difference !== 0) ?? 0;
}

function rankOf({ configuration = 0, acceptedBallot = [0, 0, 0], logLength = 0 }: GroupStatus): number[] {
  return [configuration, ...acceptedBallot, logLength];
}
