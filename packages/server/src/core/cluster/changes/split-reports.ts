/**
 * What the nodes tell the coordinator about a split. While the goal names one, each node reports to the members of the
 * metadata group in every heartbeat round, so a new coordinator is informed at once.
 *
 * State: the latest report of each node. Invariant: a report counts only under the layout for which it was made,
 * because a cancelled split may be followed by another.
 */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import { METADATA_GROUP } from '@kvorum/common';
import type { SplitView } from '../../layout/split.ts';
import type { PeerMessageOf } from '../../messages/peer-protocol.ts';
import type { Member } from '../membership/member.ts';

type SplitReport = PeerMessageOf<'split-report'>;

export function splitReportOf(member: Member): SplitReport {
  const groups = [...member.replicas.keys()].filter((group) => group !== METADATA_GROUP);
  return {
    type: 'split-report',
    epoch: member.layout.epoch,
    ready: groups.filter((group) => member.isReadyToSplit(group)),
    led: groups.filter((group) => member.replicas.get(group)?.serves === true),
  };
}

export class SplitReports {
  readonly #latest = new Map<NodeId, SplitReport>();

  onReport(from: NodeId, report: SplitReport): void {
    this.#latest.set(from, report);
  }

  viewUnder({ epoch }: Layout, isLive: (node: NodeId) => boolean): SplitView {
    const current = [...this.#latest].filter(([, report]) => report.epoch === epoch);
    const ready = new Map(current.map(([node, report]) => [node, new Set(report.ready)]));
    const led = new Set<GroupId>(current.flatMap(([, report]) => report.led));
    return { isLive, isReady: (node, group) => ready.get(node)?.has(group) === true, isLed: (group) => led.has(group) };
  }
}
