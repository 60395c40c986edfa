/**
 * What the nodes tell the coordinator about a split. While the goal names one, each node reports to the members of the
 * metadata group in every heartbeat round, so a new coordinator is informed at once.
 *
 * State: the latest report of each node. Invariant: a report counts only under the layout for which it was made,
 * because a cancelled split may be followed by another.
 */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import { plannedCountsOf, splitsOf } from '@kvorum/common/internal';
import type { CoordinatorView } from '../../layout/coordinate.ts';
import { cancelChange } from '../../layout/roll-back.ts';
import type { SplitView } from '../../layout/split.ts';
import { dueSplitStep, hasCommittedSplit, hostsPartition, lacksSpace, pinnedGroups } from '../../layout/split.ts';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import { restoreMarkerOf } from '../../state/key-value/restore-table.ts';
import type { Member } from '../membership/member.ts';

type SplitReport = PeerMessageOf<'split-report'>;

export function splitReportOf({ layout, replicas, shadows }: Member): SplitReport {
  const planned = plannedCountsOf(layout);
  const ready: GroupId[] = [];
  const led: GroupId[] = [];
  for (const [group, replica] of replicas) {
    if (group === METADATA_GROUP) continue;
    if (planned !== undefined && shadows.isReady(group, planned) && !hasLongOperation(replica)) ready.push(group);
    if (replica.serves && replica.applied.splits === splitsOf(layout)) led.push(group);
  }
  return {
    type: 'split-report',
    epoch: layout.epoch,
    isShortOfDisk: shadows.report?.isShortOfDisk === true,
    ready,
    led,
  };
}

/** Whether a large transaction or a restore is open. A commit would make it start again. */
function hasLongOperation({ applied }: Pick<GroupReplica, 'applied'>): boolean {
  const intents = [...(applied.coordination?.intents.all ?? [])];
  return intents.some(({ isPart }) => isPart) || restoreMarkerOf(applied) !== undefined;
}

export class SplitReports {
  readonly #latest = new Map<NodeId, SplitReport>();

  onReport(from: NodeId, report: SplitReport): void {
    this.#latest.set(from, report);
  }

  /** Cancels the split in preparation if a node has dropped its shadows for lack of disk space, or is `full`. */
  cancelIfShort(layout: Layout, full: readonly NodeId[]): Layout | undefined {
    if (plannedCountsOf(layout) === undefined) return undefined;
    const short = this.#under(layout).flatMap(([node, { isShortOfDisk }]) => (isShortOfDisk ? node : []));
    const node = short[0] ?? full.find((each) => hostsPartition(layout, each));
    if (node === undefined) return undefined;
    return cancelChange(layout, `the split was cancelled without loss: ${lacksSpace(node)}`);
  }

  /** What the reports allow the coordinator to do. */
  viewUnder(layout: Layout, isLive: (node: NodeId) => boolean): Pick<CoordinatorView, 'splitStep' | 'pinned'> {
    if (layout.goal?.partitions === undefined) return {};
    const view = this.#reportedUnder(layout, isLive);
    const pinned = hasCommittedSplit(layout) ? pinnedGroups(layout, view) : [];
    return { splitStep: dueSplitStep(layout, view), pinned };
  }

  #reportedUnder(layout: Layout, isLive: (node: NodeId) => boolean): SplitView {
    const current = this.#under(layout);
    const ready = new Map(current.map(([node, report]) => [node, new Set(report.ready)]));
    const led = new Set<GroupId>(current.flatMap(([, report]) => report.led));
    return { isLive, isReady: (node, group) => ready.get(node)?.has(group) === true, isLed: (group) => led.has(group) };
  }

  #under({ epoch }: Layout): [NodeId, SplitReport][] {
    return [...this.#latest].filter(([, report]) => report.epoch === epoch);
  }
}
