/**
 * Explains why groups have no working leader, with the remedy that loses least. Pure functions.
 *
 * Invariants: each group that does not serve gets exactly one cause; a remedy that loses nothing precedes one that may
 * lose writes; a command is named only if this cluster accepts it.
 */
import type { GroupId, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP, METADATA_PROTOCOL } from '@kvorum/common';
import { needsRaise, nodeNames } from '@kvorum/common/internal';
import type { GroupView } from './group-views.ts';
import { awaitsRaise } from './old-version.ts';
import { votersOf } from './recovery-plan.ts';
import type { NodeAnswer, Survey } from './node-answer.ts';
import { statusesOf } from './node-answer.ts';

/** @internal */
export interface Outage {
  readonly cause: Cause;
  readonly groups: readonly GroupId[];
  /** A sentence with the groups, the cause and the remedy. */
  readonly text: string;
}

/** The causes, worst first. */
const CAUSES = ['no-replica', 'lost-data', 'down', 'disk', 'links', 'unreachable', 'election'] as const;
type Cause = (typeof CAUSES)[number];

/** What keeps a member from voting, worded for one node and for several. */
const HINDRANCES = {
  learner: ['has lost its data', 'have lost their data'],
  displaced: ['has another server at its address', 'have other servers at their addresses'],
  silent: ['is down or cut off', 'are down or cut off'],
  waiting: ['waits for the raise of the cluster version', 'wait for the raise of the cluster version'],
  full: ['has a full disk', 'have full disks'],
  stalled: ['has a stalled disk', 'have stalled disks'],
} as const;
type Hindrance = keyof typeof HINDRANCES;

const REFILL = 'add the missing keys from that file or a backup with "kvorum client restore FILE --database 0"';

interface Member {
  readonly node: NodeId;
  readonly hindrance: Hindrance | undefined;
}

/** Returns one outage for each cause that occurs. @internal */
export function viewOutages(layout: Layout, answers: readonly NodeAnswer[], groups: readonly GroupView[]): Outage[] {
  const survey = { layout, statuses: statusesOf(answers) };
  const findings = groups.map((group) => {
    const members = membersOf(survey, answers, group);
    return { group, members, cause: causeOf(survey, group, members) };
  });
  return CAUSES.flatMap((cause) => {
    const found = findings.filter((finding) => finding.cause === cause);
    if (found.length === 0) return [];
    const ids = found.map(({ group }) => group.id);
    const members = found.flatMap((finding) => finding.members);
    const unattended = found.filter(({ group }) => group.reports.length === 0).map(({ group }) => group.id);
    const subject = ids.length === 1 ? `group ${ids[0]} has` : `groups ${ids.join(' ')} have`;
    return { cause, groups: ids, text: `${subject} ${explain(survey, cause, ids, members, unattended)}` };
  });
}

function membersOf(survey: Survey, answers: readonly NodeAnswer[], { id, reports }: GroupView): Member[] {
  const { layout, statuses } = survey;
  const hindranceOf = (node: NodeId): Hindrance | undefined => {
    const status = statuses.get(node);
    if (status === undefined) {
      if (answers.find((answer) => answer.id === node)?.displacedBy !== undefined) return 'displaced';
      // A node that only this client cannot reach still votes.
      return reports.some((report) => reaches(survey, report.node, node)) ? undefined : 'silent';
    }
    if (awaitsRaise(status)) return 'waiting';
    if (reports.some((report) => report.node === node && report.status.learner === true)) return 'learner';
    if (status.diskFull === true) return 'full';
    return status.diskStalled ? 'stalled' : undefined;
  };
  const replicas = reports.map(({ status }) => status);
  return votersOf(layout.groups[id] as GroupLayout, replicas).map((node) => ({ node, hindrance: hindranceOf(node) }));
}

function causeOf(survey: Survey, group: GroupView, members: readonly Member[]): Cause | undefined {
  const isMajority = (nodes: readonly NodeId[]): boolean => 2 * nodes.length > members.length;
  const able = nodesWith(members, [undefined]);
  // A leader keeps its title while the disks of its majority take no writes.
  if (group.state === 'ok' && (!group.isLed || isMajority(able))) return undefined;
  const absent = nodesWith(members, ['silent', 'displaced', 'waiting']);
  if (!isMajority(able)) {
    const badDisks = nodesWith(members, ['full', 'stalled']);
    if (isMajority([...able, ...absent, ...badDisks])) return absent.length > 0 ? 'down' : 'disk';
    const isEmpty = group.reports.every(({ status }) => status.learner === true && status.logLength === 0);
    return isEmpty && members.every(({ node }) => survey.statuses.has(node)) ? 'no-replica' : 'lost-data';
  }
  if (group.state === 'leader does not answer') return 'unreachable';
  const isLinked = (a: NodeId, b: NodeId): boolean => reaches(survey, a, b) && reaches(survey, b, a);
  const hasCandidate = able.some((node) => isMajority(able.filter((other) => isLinked(node, other))));
  return hasCandidate ? 'election' : 'links';
}

/** A node that does not answer here has reported no suspicion. */
function reaches({ statuses }: Survey, from: NodeId, to: NodeId): boolean {
  return from === to || statuses.get(from)?.suspected.includes(to) !== true;
}

/** `unattended` are the groups of which no member answers. */
function explain(
  survey: Survey,
  cause: Cause,
  groups: readonly GroupId[],
  members: readonly Member[],
  unattended: readonly GroupId[],
): string {
  const able = nodesWith(members, [undefined]);
  const noQuorum = `no quorum: ${describeHindrances(members)}`;
  const lastResort = lastResortOf(survey, groups);
  switch (cause) {
    case 'no-replica':
      return (
        `${noQuorum}, and no replica is left. If repairs have set files aside, stop the servers, copy their directories, put each damaged-N/state back in the copy, ` +
        `and run "kvorum server salvage COPY... --output FILE --allow-partial". To serve again, ${lastResort}; then ${REFILL}`
      );
    case 'lost-data': {
      // A recovery removes every node that does not answer, and one of those may have the latest writes.
      const silent = survey.layout.nodes.map(({ id }) => id).filter((id) => !survey.statuses.has(id));
      const first = losslessSteps(silent, members);
      const steps = first === '' ? lastResort : `first ${first} if you can, and then ${lastResort}`;
      return `${noQuorum}, so waiting does not help. To keep all that the survivors hold, ${steps}`;
    }
    case 'down':
    case 'disk': {
      const absent = nodesWith(members, ['silent', 'displaced']);
      // A recovery counts a node that answers as a voter, whatever its disk does.
      const badDisks = nodesWith(members, ['full', 'stalled']);
      const stop = badDisks.length > 0 ? `stop ${nodeNames(badDisks)} and ` : '';
      const advice = `${noQuorum}. To lose nothing, ${losslessSteps(absent, members)}. Only if that is impossible, ${stop}`;
      if (absent.length === 0 || !canRecover(survey)) return advice + lastResort;
      const salvage = `save what is left of the data of ${nodeNames(absent)} with "kvorum server salvage DIR... --output FILE --allow-partial"`;
      const refill =
        unattended.length === 0 ? '' : `. No member of group ${unattended.join(' or ')} runs, so afterwards ${REFILL}`;
      return `${advice}${salvage}, and ${lastResort}${refill}`;
    }
    case 'links':
      return `no quorum: ${nodeNames(able)} are up, but none of them reaches a majority. Repair the network between them, which loses nothing`;
    case 'unreachable':
      return `a leader that its followers still reach. Check the network from here to ${nodeNames(able.filter((node) => !survey.statuses.has(node)))}`;
    case 'election':
      return `a quorum, and an election is in progress. Ask again in a few seconds; if it lasts, see the logs of ${nodeNames(able)}`;
  }
}

function describeHindrances(members: readonly Member[]): string {
  const facts = (Object.keys(HINDRANCES) as Hindrance[]).flatMap((hindrance) => {
    const nodes = nodesWith(members, [hindrance]);
    const [ofOne, ofMany] = HINDRANCES[hindrance];
    return nodes.length === 0 ? [] : `${nodeNames(nodes)} ${nodes.length === 1 ? ofOne : ofMany}`;
  });
  return facts.join(' and ');
}

function losslessSteps(absent: readonly NodeId[], members: readonly Member[]): string {
  const [full, stalled] = [nodesWith(members, ['full']), nodesWith(members, ['stalled'])];
  const waiting = nodesWith(members, ['waiting']);
  const steps = [
    absent.length > 0 && `start or reconnect ${nodeNames(absent)} with ${absent.length === 1 ? 'its' : 'their'} data`,
    waiting.length > 0 && `follow the warning about ${nodeNames(waiting)}`,
    full.length > 0 && `free disk space on ${nodeNames(full)}`,
    stalled.length > 0 && `check the disk of ${nodeNames(stalled)}`,
  ];
  return steps.filter((step) => step !== false).join(', and ');
}

/** The way out that loses least, once a majority cannot come back. */
function lastResortOf(survey: Survey, groups: readonly GroupId[]): string {
  if (!hasDefaultProtocol(survey.layout))
    return 'restore a backup into a new cluster, since recover and salvage need the default protocol';
  if (!canRecover(survey))
    return 'stop all servers, run "kvorum server salvage DIR... --output FILE", and restore that file into a new cluster';
  // Tokens stop working without the metadata group.
  const isSecured = [...survey.statuses.values()].some(({ security }) => security?.mode === 'secured');
  const flag = isSecured && groups.includes(METADATA_GROUP) ? ' --security-dir DIR' : '';
  return `run "kvorum cluster recover${flag}", which first shows what may be lost`;
}

function hasDefaultProtocol({ groups }: Layout): boolean {
  return groups.every(({ protocol }) => protocol === METADATA_PROTOCOL);
}

function canRecover({ layout, statuses }: Survey): boolean {
  return hasDefaultProtocol(layout) && statuses.size > 0 && !needsRaise(layout);
}

/** The nodes with one of these hindrances, in order and without repeats. */
function nodesWith(members: readonly Member[], hindrances: readonly Member['hindrance'][]): NodeId[] {
  const nodes = members.filter(({ hindrance }) => hindrances.includes(hindrance)).map(({ node }) => node);
  return [...new Set(nodes)].sort((a, b) => a - b);
}
