/**
 * Condenses the statuses of the nodes into a `ClusterView`. Pure. The view has one entry per node and one per group,
 * and none per replica, so that it stays small.
 */
import type { GroupView as GroupDetails, NodeStatus } from '@kvorum/client';
import { viewGroups } from '@kvorum/client';
import {
  clockSkewText,
  missedBackupsText,
  stuckIntentText,
  viewBackup,
  viewLeaders,
  viewQuotas,
  viewRevert,
  viewTransactions,
} from '@kvorum/client/internal';
import type { Layout, NodeLayout } from '@kvorum/common';
import { clusterVersionOf, formatAddress, nodeName } from '@kvorum/common';
import {
  describeDamage,
  describeRebuild,
  filledShareOf,
  QUOTA_WARNING_SHARE,
  scrubStatusOf,
} from '@kvorum/common/internal';
import { vitalsOf } from './activity.ts';
import { clusterHealth, formingHealth, withWarning } from './health.ts';
import type { TimedAnswer } from './node-poller.ts';
import { groupsInSync } from './replication.ts';
import type { ClusterEvent, ClusterView, NodeReport, NodeView, QuotaView } from './view/cluster-view.ts';

export interface Observation {
  /** The status of the node that collects the view. */
  readonly own: NodeStatus;
  readonly layout: Layout | undefined;
  /** One for each node of the layout. */
  readonly answers: readonly TimedAnswer[];
  readonly events: readonly ClusterEvent[];
  readonly nowMs: number;
}

export function summarize({ own, layout, answers, events, nowMs }: Observation): ClusterView {
  const state = own.state === 'forming' || own.state === 'spare' || own.state === 'removed' ? own.state : 'member';
  const spares = answers.flatMap(({ status }) => status?.spares ?? []).map(({ address }) => address);
  const base = {
    seenFrom: { id: state === 'member' ? own.node : 0, address: own.address, state } as const,
    takenAtMs: nowMs,
    spares: [...new Set(spares)].sort(),
    events,
  };
  if (layout === undefined) {
    const health = formingHealth(own);
    return { ...base, clusterId: own.clusterId, epoch: 0, clusterVersion: 0, health, nodes: [], groups: [] };
  }

  const details = viewGroups(layout, answers);
  const answerOf = new Map(answers.map((answer) => [answer.id, answer]));
  const nodes = layout.nodes.map((node) => viewNode(node, answerOf.get(node.id), details, nowMs));
  const inSyncOn = new Map(answers.map(({ id, status }) => [id, status && groupsInSync(status)]));
  const groups = details.map(({ id, members, leader, state, ballot, decidedIndex }) => {
    const inSync = members.filter((member) => inSyncOn.get(member)?.has(id)).length;
    return { id, members, inSync, leader, state, ballot, decidedIndex, move: layout.groups[id]?.move };
  });
  const { clusterId, epoch } = layout;
  const backup = viewBackup(answers);
  const revert = viewRevert(layout, answers, nowMs);
  const warnings = [
    ...answers.map(damageText),
    stuckIntentText(viewTransactions(answers, details), details),
    clockSkewText(answers),
    missedBackupsText(backup),
  ];
  const health = warnings.reduce(withWarning, clusterHealth(nodes, groups));
  const quotas = fullestQuotas(answers);
  const clusterVersion = clusterVersionOf(layout);
  const leaders = viewLeaders(layout, details);
  return { ...base, clusterId, epoch, clusterVersion, health, nodes, groups, leaders, quotas, backup, revert };
}

function damageText({ id, status }: TimedAnswer): string | undefined {
  const scrub = scrubStatusOf(status?.raw['scrub']);
  const damage = describeDamage(scrub);
  const text = damage === undefined ? describeRebuild(scrub, Date.now()) : `has a damaged file: ${damage}`;
  return text && `${nodeName(id)} ${text}`;
}

function fullestQuotas(answers: readonly TimedAnswer[]): QuotaView[] {
  const quotas = viewQuotas(answers).map((quota) => {
    const share = filledShareOf(quota);
    return { ...quota, share, isNearlyFull: share >= QUOTA_WARNING_SHARE };
  });
  return quotas.sort((a, b) => b.share - a.share);
}

function viewNode(
  { id, address, zone, leaving }: NodeLayout,
  answer: TimedAnswer | undefined,
  groups: readonly GroupDetails[],
  nowMs: number,
): NodeView {
  const ageMs = Math.max(0, nowMs - (answer?.atMs ?? nowMs));
  return {
    id,
    address: formatAddress(address),
    zone,
    leaving,
    leads: groups.filter(({ leader, state }) => leader === id && state === 'ok').length,
    holds: groups.filter(({ members }) => members.includes(id)).length,
    ...(answer?.status === undefined
      ? { silence: { reason: answer?.trouble ?? 'no answer', forMs: ageMs } }
      : { report: reportOf(answer.status, groups, ageMs) }),
  };
}

function reportOf(status: NodeStatus, groups: readonly GroupDetails[], ageMs: number): NodeReport {
  let lag = 0;
  for (const { group, appliedIndex } of status.groups)
    lag += Math.max(0, (groups[group]?.decidedIndex ?? 0) - appliedIndex);
  return {
    ageMs,
    release: status.release,
    lag,
    recovering: status.groups.some(({ learner }) => learner === true),
    diskState:
      status.diskFull === true ? 'full' : status.diskStalled ? 'stalled' : status.diskLow === true ? 'low' : 'ok',
    ...(status.raw['slowDisk'] !== undefined && { diskSlow: true }),
    vitals: vitalsOf(status),
  };
}
