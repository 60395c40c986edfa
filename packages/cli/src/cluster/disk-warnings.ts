/** What `status` says about nodes that are low on disk space. Pure. */
import type { GroupView, NodeStatus } from '@kvorum/client';
import type { NodeId } from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { refusesGrowth } from '@kvorum/common/internal';

interface Answer {
  readonly id: NodeId;
  readonly status: NodeStatus | undefined;
}

export const LOW_DISK = 'low on disk space';

export function diskWarnings(answers: readonly Answer[], groups: readonly GroupView[]): string[] {
  const low = answers.filter(({ status }) => status?.diskLow === true).map(({ id }) => id);
  if (low.length === 0) return [];
  const diskOf = (node: NodeId): 'low' | 'ok' | undefined =>
    low.includes(node) ? 'low' : answers.find(({ id }) => id === node)?.status && 'ok';
  const partitions = groups.filter(({ id }) => id !== METADATA_GROUP);
  const refusing = partitions.filter(({ id, members }) => refusesGrowth(id, members.map(diskOf)));
  const effect =
    refusing.length === 0
      ? 'writes continue on the other nodes'
      : `${refusing.length} of ${partitions.length} partitions refuse writes that add data`;
  const names = `${low.map(nodeName).join(', ')} ${low.length === 1 ? 'is' : 'are'}`;
  const canWrite = (node: NodeId): boolean =>
    answers.some(({ id, status }) => id === node && status !== undefined && canVote(status));
  const full = answers
    .filter(({ status }) => status?.diskFull === true)
    .map(({ id }) => noSpaceAt(id, groups, canWrite));
  return [`${names} ${LOW_DISK}: ${effect}; delete keys or free disk space`, ...full];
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
