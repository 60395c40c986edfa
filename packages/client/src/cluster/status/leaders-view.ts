/** The setting of the leaders, and its present effect. Pure. */
import type { Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { leaderRanking } from '@kvorum/common/internal';
import type { GroupView } from './group-views.ts';
import type { NodeAnswer } from './node-answer.ts';

/** @internal */
export interface LeadersView {
  readonly mode: 'even' | 'single';
  /** The node that the setting names, if any. */
  readonly preferred?: NodeId | undefined;
  /** With `single`, the node that leads all the partitions that it hosts. Absent while none does. */
  readonly node?: NodeId | undefined;
}

/** @internal */
export function viewLeaders(layout: Layout, groups: readonly GroupView[]): LeadersView {
  if (layout.singleLeader === undefined) return { mode: 'even' };
  const leadsAll = (node: NodeId): boolean => {
    const hosted = groups.filter(({ id, members }) => id !== METADATA_GROUP && members.includes(node));
    return hosted.length > 0 && hosted.every(({ leader, state }) => leader === node && state === 'ok');
  };
  return { mode: 'single', preferred: layout.singleLeader.preferred, node: leaderRanking(layout).find(leadsAll) };
}

/** Warns if Redis clients cannot connect to the node that is meant to lead. A stand-in is no reason for a warning. */
export function leaderWarnings({ preferred, node }: LeadersView, answers: readonly NodeAnswer[]): string[] {
  if (node === undefined || (preferred ?? node) !== node) return [];
  const withPort = answers.filter(({ status }) => status?.raw['redisPort'] !== undefined).map(({ id }) => id);
  if (withPort[0] === undefined || withPort.includes(node)) return [];
  return [
    `${nodeName(node)} is the single leader but has no Redis port, so every Redis command takes a detour; ` +
      `start it with --redis-port, or run "kvorum cluster set leaders single ${nodeName(withPort[0])}"`,
  ];
}
