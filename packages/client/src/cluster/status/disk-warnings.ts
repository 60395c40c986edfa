/** The warnings about nodes that are low on disk space. Pure. */
import type { NodeId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { nodeNames, refusesGrowth } from '@kvorum/common/internal';
import type { GroupView } from './group-views.ts';
import type { NodeAnswer } from './node-answer.ts';
import type { NodeStatus } from './node-status.ts';

/** @internal */
export function diskStateOf({ diskFull, diskStalled, diskLow }: NodeStatus): 'ok' | 'low' | 'stalled' | 'full' {
  if (diskFull === true) return 'full';
  if (diskStalled) return 'stalled';
  return diskLow === true ? 'low' : 'ok';
}

/** Counts the partitions that refuse writes that add data. */
export function countRefusing(answers: readonly NodeAnswer[], groups: readonly GroupView[]): number {
  const disks = new Map(answers.map(({ id, status }) => [id, status && diskStateOf(status)]));
  const diskOf = (node: NodeId) => disks.get(node);
  return groups.filter(({ id, members }) => refusesGrowth(id, members.map(diskOf))).length;
}

export function diskWarnings(answers: readonly NodeAnswer[], groups: readonly GroupView[]): string[] {
  const low = answers.filter(({ status }) => status?.diskLow === true).map(({ id }) => id);
  if (low.length === 0) return [];
  const refusing = countRefusing(answers, groups);
  const effect =
    refusing === 0
      ? 'writes continue on the other nodes'
      : `${refusing} of ${groups.length - 1} partitions refuse writes that add data`;
  const names = `${nodeNames(low)} ${low.length === 1 ? 'is' : 'are'}`;
  const canWrite = (node: NodeId): boolean =>
    answers.some(({ id, status }) => id === node && status !== undefined && canVote(status));
  const full = answers
    .filter(({ status }) => status?.diskFull === true)
    .map(({ id }) => noSpaceAt(id, groups, canWrite));
  return [`${names} low on disk space: ${effect}; delete keys or free disk space`, ...full];
}

function canVote({ diskFull, diskStalled, groups }: NodeStatus): boolean {
  return diskFull !== true && !diskStalled && !groups.some(({ learner }) => learner === true);
}

function noSpaceAt(node: NodeId, groups: readonly GroupView[], canWrite: (node: NodeId) => boolean): string {
  const name = nodeName(node);
  // An empty data directory would discard a copy that the others cannot replace.
  const isNeeded = ({ members }: GroupView): boolean =>
    members.includes(node) && 2 * members.filter((other) => other !== node && canWrite(other)).length <= members.length;
  if (groups.some(isNeeded))
    return `${name} has used up its reserve or its quota, so deleting keys may free nothing on it; free disk space there`;
  const remedy = `free disk space there, or delete keys until the data fits and start it on an empty data directory with --replace ${name}`;
  return `${name} has used up its reserve, so deleting keys may free nothing on it; ${remedy}`;
}
