/**
 * The health of a cluster in one sentence: the worst problem, its cause and its effect. Pure.
 */
import type { NodeStatus } from '@kvorum/client';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { refusesGrowth } from '@kvorum/common/internal';
import type { GroupView, Health, NodeView } from './view/cluster-view.ts';

/** More nodes than this are counted instead of named. */
const NAMES_MAX = 3;

/** For a node that has no layout yet. */
export function formingHealth({ present, wanted, joinProblem }: NodeStatus): Health {
  // A bootstrap node looks for an existing cluster too, and need not find one.
  if (joinProblem !== undefined && present === undefined)
    return { level: 'forming', sentence: sentenceOf(joinProblem) };
  const sentence =
    present === undefined || wanted === undefined
      ? 'This node is waiting to join a cluster.'
      : `The cluster is forming, with ${present} of ${count(wanted, 'node')} present.`;
  return { level: 'forming', sentence };
}

export function clusterHealth(nodes: readonly NodeView[], groups: readonly GroupView[]): Health {
  const partitions = groups.length - 1;
  const faults = faultsOf(nodes);
  // The followers of a leader that does not answer here still hear from it.
  const failed = groups.filter(({ state }) => state !== 'ok' && state !== 'leader does not answer');
  if (failed.length > 0) {
    const effect = outageOf(failed, partitions, nodes);
    return { level: 'unavailable', sentence: sentenceOf(faults.length > 0 ? `${effect}: ${list(faults)}` : effect) };
  }
  const disks = new Map(nodes.map(({ id, report }) => [id, report?.diskState]));
  const refusing = groups.filter(({ id, members }) =>
    refusesGrowth(
      id,
      members.map((node) => disks.get(node)),
    ),
  ).length;
  if (refusing > 0) {
    const which = refusing === partitions ? 'the cluster refuses' : `${refusing} of ${partitions} partitions refuse`;
    return {
      level: 'degraded',
      sentence: sentenceOf(`${list(faults)}, so ${which} writes that add data; delete keys or free disk space`),
    };
  }
  const serving = partitions === 1 ? 'the partition is available' : `all ${partitions} partitions are available`;
  if (faults.length > 0) return { level: 'degraded', sentence: sentenceOf(`${list(faults)}, but ${serving}`) };

  const up = nodes.length === 1 ? 'the node is up' : `all ${nodes.length} nodes are up`;
  const moves = groups.filter(({ move }) => move !== undefined).length;
  const moving = moves === 0 ? '' : `; ${count(moves, 'group')} ${moves === 1 ? 'is' : 'are'} moving`;
  return { level: 'healthy', sentence: sentenceOf(`${up} and ${serving}${moving}`) };
}

/** Adds a sentence about a problem of groups that may themselves be available, such as a stuck intent. */
export function withWarning(health: Health, warning: string | undefined): Health {
  if (warning === undefined) return health;
  const level = health.level === 'healthy' ? 'degraded' : health.level;
  return { level, sentence: `${health.sentence} ${sentenceOf(warning)}` };
}

function faultsOf(nodes: readonly NodeView[]): string[] {
  const fault = (has: (node: NodeView) => boolean, ofOne: string, ofMany: string): string[] => {
    const names = nodes.filter(has).map(({ id }) => nodeName(id));
    if (names.length === 0) return [];
    const subject = names.length > NAMES_MAX ? `${names.length} of ${nodes.length} nodes` : list(names);
    return [`${subject} ${names.length === 1 ? ofOne : ofMany}`];
  };
  return [
    ...fault(({ report }) => report === undefined, 'does not answer', 'do not answer'),
    ...fault(({ report }) => report?.diskState === 'full', 'has a full disk', 'have full disks'),
    ...fault(({ report }) => report?.diskState === 'low', 'is low on disk space', 'are low on disk space'),
    ...fault(({ report }) => report?.diskState === 'stalled', 'has a stalled disk', 'have stalled disks'),
    ...fault(
      ({ report }) => report?.diskState === 'ok' && report.diskSlow === true,
      'has a slow disk',
      'have slow disks',
    ),
    ...fault(({ report }) => report?.recovering === true, 'is recovering lost data', 'are recovering lost data'),
  ];
}

function outageOf(failed: readonly GroupView[], partitions: number, nodes: readonly NodeView[]): string {
  const voters = new Set(
    nodes
      .filter(({ report }) => (report?.diskState === 'ok' || report?.diskState === 'low') && report.recovering !== true)
      .map(({ id }) => id),
  );
  const hasQuorum = ({ members }: GroupView): boolean =>
    members.filter((member) => voters.has(member)).length * 2 > members.length;
  const lacking = failed.every(hasQuorum) ? 'no leader' : 'no quorum';
  const affected = failed.filter(({ id }) => id !== METADATA_GROUP).length;
  if (affected === 0) return `the metadata group has ${lacking}`;
  if (affected === partitions) return `the cluster has ${lacking}`;
  return `${affected} of ${partitions} partitions ${affected === 1 ? 'has' : 'have'} ${lacking}`;
}

function count(number: number, noun: string): string {
  return `${number} ${noun}${number === 1 ? '' : 's'}`;
}

function list(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}

/** A node's name keeps its case. */
function sentenceOf(text: string): string {
  return `${text.replace(/^[a-z](?!\d)/, (letter) => letter.toUpperCase())}.`;
}
