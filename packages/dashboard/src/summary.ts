/**
 * Formats the client's view of the cluster for the page. Pure. The result has one entry per node and one per group, and
 * none per replica, so that it stays small.
 */
import type { NodeStatus, SplitProgress } from '@kvorum/client';
import type { GroupView as GroupDetails, NodeAnswer } from '@kvorum/client/internal';
import { changeText, diskStateOf, recoveredText, viewCluster, viewStartup } from '@kvorum/client/internal';
import type { Layout, NodeLayout } from '@kvorum/common';
import { clusterVersionOf } from '@kvorum/common';
import type { QuotaStatus } from '@kvorum/common/internal';
import { filledShareOf, QUOTA_WARNING_SHARE } from '@kvorum/common/internal';
import { vitalsOf } from './activity.ts';
import { groupsInSync } from './replication.ts';
import type { ClusterEvent, ClusterView, NodeReport, NodeView, QuotaView } from './view/cluster-view.ts';

type TimedAnswer = NodeAnswer & { readonly atMs: number };

export interface Observation {
  /** The status of the node that collects the view. */
  readonly own: NodeStatus;
  readonly layout: Layout | undefined;
  /** One for each node of the layout, in its order. */
  readonly answers: readonly TimedAnswer[];
  readonly events: readonly ClusterEvent[];
  readonly nowMs: number;
}

export function summarize(observation: Observation, seesQuota: (prefix: string) => boolean): ClusterView {
  const { own, layout, answers, events, nowMs } = observation;
  const state = own.state === 'forming' || own.state === 'spare' || own.state === 'removed' ? own.state : 'member';
  const seenFrom = { id: state === 'member' ? own.node : 0, address: own.address, state } as const;
  const base = { clusterId: layout?.clusterId ?? own.clusterId, seenFrom, takenAtMs: nowMs, events };
  if (layout === undefined)
    return { ...base, ...viewStartup(own), epoch: 0, clusterVersion: 0, nodes: [], groups: [], spares: [] };

  const view = viewCluster(layout, answers, Date.now(), seesQuota);
  const { health, findings, advice, leaders, backup, revert, indexBacklog, change, recovered } = view;
  const notes = [
    ...(change.failure === undefined ? [] : [`the last change was stopped: ${change.failure}`]),
    ...(recovered.length === 0 ? [] : [`recovered ${recoveredText(recovered)}`]),
  ];
  const inSyncOn = new Map(answers.map(({ id, status }) => [id, status && groupsInSync(status)]));
  const firstHashes = view.groups.map(({ hashes }) => hashes?.[0] ?? -1).sort((a, b) => a - b);
  return {
    ...base,
    epoch: layout.epoch,
    clusterVersion: clusterVersionOf(layout),
    health,
    findings,
    ...(advice.length > 0 && { advice }),
    ...(change.inProgress && {
      change: { text: changeText(change), share: change.split && doneShareOf(change.split) },
    }),
    ...(notes.length > 0 && { notes }),
    nodes: layout.nodes.map((node, place) => viewNode(node, answers[place] as TimedAnswer, view.groups, nowMs)),
    groups: view.groups.map(({ id, hashes, members, leader, state, ballot, decidedIndex }) => {
      const inSync = members.filter((member) => inSyncOn.get(member)?.has(id)).length;
      const place = firstHashes.indexOf(hashes?.[0] ?? -1);
      return {
        id,
        ...(place !== id && { place }),
        members,
        inSync,
        leader,
        state,
        ballot,
        decidedIndex,
        move: layout.groups[id]?.move,
      };
    }),
    spares: view.spares.map(({ address }) => address).sort(),
    leaders,
    quotas: view.quotas.map(viewQuota).sort((a, b) => b.share - a.share),
    backup,
    revert,
    indexBacklog,
  };
}

function doneShareOf(split: SplitProgress): number {
  return split.stage === 'cutting' ? split.serving / split.to : split.copiedBytes / Math.max(1, split.totalBytes);
}

function viewQuota(quota: QuotaStatus): QuotaView {
  const share = filledShareOf(quota);
  return { ...quota, share, isNearlyFull: share >= QUOTA_WARNING_SHARE };
}

function viewNode(
  { id, zone, leaving }: NodeLayout,
  { address, status, trouble = 'no answer', atMs }: TimedAnswer,
  groups: readonly GroupDetails[],
  nowMs: number,
): NodeView {
  const ageMs = Math.max(0, nowMs - atMs);
  return {
    id,
    address,
    zone,
    leaving,
    leads: groups.filter(({ leader, state }) => leader === id && state === 'ok').length,
    holds: groups.filter(({ members }) => members.includes(id)).length,
    ...(status === undefined
      ? { silence: { reason: trouble, forMs: ageMs } }
      : { report: reportOf(status, groups, ageMs) }),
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
    diskState: diskStateOf(status),
    ...(status.raw['slowDisk'] !== undefined && { diskSlow: true }),
    vitals: vitalsOf(status),
  };
}
