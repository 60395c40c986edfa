/**
 * The cluster as all of its nodes together describe it. Nodes that do not answer are said not to; what only others know
 * of them is marked as such.
 */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import type { Client, GroupState, GroupView, NodeAnswer, QuotaUsage } from '@kvorum/client';
import { viewGroups } from '@kvorum/client';
import type { BackupView, LeadersView, NodeFault, Outage, RevertView, TransactionView } from '@kvorum/client/internal';
import {
  clockSkewText,
  foreseenFaults,
  missedBackupsText,
  nodeFaults,
  stuckIntentText,
  surveyMembers,
  viewBackup,
  viewLeaders,
  viewOutages,
  viewQuotas,
  viewRevert,
  viewTransactions,
} from '@kvorum/client/internal';
import { diskWarnings } from './disk-warnings.ts';
import { leaderWarnings } from './leaders-text.ts';
import { quotaWarnings } from './quota-warnings.ts';
import { viewRisks } from './risks.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { VersionView } from './version-view.ts';
import { viewVersions } from './version-view.ts';

export type { GroupView };

export interface NodeView extends NodeAnswer {
  readonly suspectedBy: readonly NodeId[];
  readonly leads: readonly GroupId[];
  readonly holds: readonly GroupId[];
}

export interface ClusterView {
  readonly clusterId: string;
  readonly epoch: number;
  readonly versions: VersionView;
  readonly nodes: readonly NodeView[];
  readonly groups: readonly GroupView[];
  readonly leaders: LeadersView;
  readonly transactions: TransactionView;
  readonly quotas: readonly QuotaUsage[];
  readonly faults: readonly NodeFault[];
  readonly outages: readonly Outage[];
  readonly backup: BackupView | undefined;
  readonly revert: RevertView | undefined;
  /**
   * Low disk space, nearly full quotas, a single leader without a Redis port, a stuck intent, clock skew, missed
   * backups, foreseen faults, and the failures that the cluster would not survive or heal.
   */
  readonly warnings: readonly string[];
}

export interface AskOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs: number;
}

export async function viewCluster(client: Client, layout: Layout, options: AskOptions): Promise<ClusterView> {
  const answers = await surveyMembers(client, layout, options);
  const groups = viewGroups(layout, answers);
  const nodes = answers.map(({ id, ...answer }): NodeView => ({
    id,
    ...answer,
    suspectedBy: answers.filter((other) => other.status?.suspected.includes(id)).map((other) => other.id),
    leads: groups.filter((group) => group.leader === id).map((group) => group.id),
    holds: groups.filter((group) => group.members.includes(id)).map((group) => group.id),
  }));
  const versions = viewVersions(
    layout,
    answers.flatMap(({ status }) => status ?? []),
  );
  const transactions = viewTransactions(answers, groups);
  const leaders = viewLeaders(layout, groups);
  const quotas = viewQuotas(answers);
  const faults = nodeFaults(answers);
  const backup = viewBackup(answers);
  const stuck = stuckIntentText(transactions, groups);
  return {
    clusterId: layout.clusterId,
    epoch: layout.epoch,
    versions,
    nodes,
    groups,
    leaders,
    transactions,
    quotas,
    faults,
    outages: viewOutages(layout, answers, groups),
    backup,
    revert: viewRevert(layout, answers, Date.now()),
    warnings: [
      ...diskWarnings(answers, groups),
      ...quotaWarnings(quotas),
      ...leaderWarnings(leaders, answers),
      ...[stuck, clockSkewText(answers), missedBackupsText(backup)].filter((warning) => warning !== undefined),
      ...foreseenFaults(answers).map(escapeControls),
      ...viewRisks(layout, answers, groups),
    ],
  };
}

/** How many groups have a leader, or serve without one. */
export function countLed(groups: readonly GroupView[]): number {
  return groups.filter(({ isLed, leader, state }) => (isLed ? leader !== 0 : state === 'ok')).length;
}

/** What keeps groups from serving, a line for each kind; none where all is well. */
export function groupTroubles(groups: readonly GroupView[]): string[] {
  const troubles: readonly [GroupState, string, string][] = [
    ['no leader', 'has no leader', 'have no leader'],
    ['no majority', 'has a leader without a majority', 'have a leader without a majority'],
    [
      'does not serve',
      'does not serve: it does not reach enough members',
      'do not serve: they do not reach enough members',
    ],
    ['leader does not answer', 'has a leader that does not answer here', 'have a leader that does not answer here'],
  ];
  return troubles.flatMap(([state, one, many]) => {
    const ids = groups.filter((group) => group.state === state).map((group) => group.id);
    if (ids.length === 0) return [];
    return ids.length === 1 ? `group ${ids[0]} ${one}` : `${ids.length} groups ${many}: ${ids.join(' ')}`;
  });
}
