/**
 * Explains a change that has made no progress for a while, although the nodes that it needs answer. These conditions
 * also occur briefly in every healthy move, so they count only then. Pure functions.
 *
 * Invariant: a stalled change always gets an explanation, if only a general one.
 */
import type { GroupId, GroupLayout, NodeId } from '@kvorum/common';
import { hostsOf, METADATA_GROUP, nodeName } from '@kvorum/common';
import { newcomersOf, nodeNames } from '@kvorum/common/internal';
import type { GroupStatus } from './node-status.ts';
import type { Survey } from './node-answer.ts';

export const STALLED_MS = 5000;
const CANCEL = 'or cancel the change';

export function stallBlocker(survey: Survey): string | undefined {
  const { layout, statuses } = survey;
  const started = layout.groups.filter(({ move, recovery }) => (move && move.state !== 'planned') || recovery?.source);
  // Only a newcomer can see the progress of its replica snapshot.
  const receivers = started
    .filter(({ move }) => move?.state !== 'planned')
    .flatMap(newcomersOf)
    .flatMap((node) => statuses.get(node)?.changeIdleMs ?? []);
  // A node with an older layout has missed the latest progress.
  const newest = Math.max(...[...statuses.values()].map(({ epoch }) => epoch));
  const informed = [...statuses.values()].filter(({ epoch }) => epoch === newest);
  const longestMs = Math.max(0, ...informed.map(({ changeIdleMs = 0 }) => changeIdleMs));
  const idleMs = Math.min(longestMs, ...receivers);
  if (idleMs < STALLED_MS) return undefined;
  const metadata = layout.groups.slice(0, 1);
  const [cause = generalCause(survey, started)] = [...metadata, ...started].flatMap(
    (group) => causeIn(survey, group) ?? [],
  );
  return `no progress for ${Math.floor(idleMs / 1000)} s: ${cause}`;
}

function causeIn(survey: Survey, group: GroupLayout): string | undefined {
  const { layout, statuses } = survey;
  const reportOf = (node: NodeId): GroupStatus | undefined => replicaOf(survey, node, group.id);
  // The group may have switched to its next members without recording that.
  const isAhead = ({ configuration = 0 }: Partial<GroupStatus> = {}): boolean =>
    configuration > (group.configuration ?? 0);
  const voters = hostsOf(group).map(reportOf).find(isAhead)?.voters ?? group.members;
  const absent = voters.flatMap((node) => whyAbsent(survey, node, group.id) ?? []);
  if (2 * absent.length >= voters.length) {
    return `group ${group.id} has no quorum (${absent.join(', ')}); bring those nodes back, or run "kvorum cluster recover" after a permanent loss`;
  }
  const leader = voters.find((node) => reportOf(node)?.leading === true);
  if (leader === undefined) return `group ${group.id} has no leader; check the links between ${nodeNames(voters)}`;
  // The leader of the metadata group also starts the planned moves.
  const moving = group.id === METADATA_GROUP ? layout.groups.filter(({ move }) => move?.state === 'planned') : [];
  const targets = [group, ...moving].flatMap((each) => (each.move?.state === 'cancelled' ? [] : newcomersOf(each)));
  const unreached = targets.find((node) => statuses.get(leader)?.suspected.includes(node));
  if (unreached === undefined) return undefined;
  return `${nodeName(leader)}, the leader of group ${group.id}, cannot reach ${nodeName(unreached)}; repair that link, ${CANCEL}`;
}

function whyAbsent(survey: Survey, node: NodeId, group: GroupId): string | undefined {
  const status = survey.statuses.get(node);
  if (status === undefined) return `${nodeName(node)} does not answer`;
  if (status.diskStalled) return `the disk of ${nodeName(node)} is full or unresponsive`;
  return replicaOf(survey, node, group)?.learner === true ? `${nodeName(node)} has lost its data` : undefined;
}

function generalCause({ layout }: Survey, [group]: readonly GroupLayout[]): string {
  if (group !== undefined) {
    const newcomers = group.move?.state === 'copying' ? newcomersOf(group) : [];
    const awaited = nodeNames(newcomers.length > 0 ? newcomers : group.members);
    return `group ${group.id} waits for ${awaited} to catch up; see the server logs there, ${CANCEL}`;
  }
  const targets = [...new Set(layout.groups.flatMap(({ move }) => move?.members ?? []))];
  if (targets.length > 0)
    return `no move starts, because one of ${nodeNames(targets)} was down or short of disk space lately; wait, ${CANCEL}`;
  // A rebalance, such as the one after a split, ends with whichever nodes are up.
  const needsNodes =
    layout.goal?.replication !== undefined || layout.nodes.some(({ leaving }) => leaving !== undefined);
  return needsNodes
    ? `too few nodes are up and have disk space; add a node, ${CANCEL}`
    : `the leader of group ${METADATA_GROUP} has not planned the next step yet; see its server log and its CPU load`;
}

function replicaOf({ statuses }: Survey, node: NodeId, id: GroupId): GroupStatus | undefined {
  return statuses.get(node)?.groups.find(({ group }) => group === id);
}
