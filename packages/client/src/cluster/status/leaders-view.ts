/** The setting of the leaders, and its present effect, for the status and the dashboard. Pure. */
import type { Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import { leaderRanking } from '@kvorum/common/internal';
import type { GroupView } from './group-views.ts';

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
