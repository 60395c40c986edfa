/**
 * The cluster as its nodes together describe it: the facts, the findings with their remedies, and the verdict. The
 * command line and the dashboard only format this view. Pure.
 *
 * Invariant: the cluster is `healthy` exactly if the view has no finding.
 */
import type { GroupId, Layout, NodeId } from '@kvorum/common';
import type { OutsiderStatus, QuotaStatus } from '@kvorum/common/internal';
import { describeProgress } from './change-progress.ts';
import type { ChangeProgress } from '../cluster.ts';
import { blockedChangeText, recoveredGroups } from './change-view.ts';
import { diskWarnings } from './disk-warnings.ts';
import type { GroupView } from './group-views.ts';
import { viewGroups } from './group-views.ts';
import type { Finding, Health } from './health.ts';
import { healthOf } from './health.ts';
import type { IndexBacklog } from './index-backlog.ts';
import { viewIndexBacklog } from './index-backlog.ts';
import type { LeadersView } from './leaders-view.ts';
import { leaderWarnings, viewLeaders } from './leaders-view.ts';
import type { NodeAnswer } from './node-answer.ts';
import { outsidersOf, statusesOf } from './node-answer.ts';
import type { NodeFault } from './node-faults.ts';
import { nodeFaults } from './node-faults.ts';
import type { RestoreStatus } from './node-status.ts';
import {
  clockSkewText,
  foreseenFaults,
  partialSecurityText,
  staleTokensText,
  unenforcedSecurityText,
} from './node-warnings.ts';
import { oldVersionText } from './old-version.ts';
import type { Outage } from './outages.ts';
import { viewOutages } from './outages.ts';
import { quotaWarnings, viewQuotas } from './quota-view.ts';
import type { BackupView, RevertView } from './recovery-view.ts';
import { missedBackupsText, unfinishedRestoreText, viewBackup, viewRestore, viewRevert } from './recovery-view.ts';
import { viewRisks } from './risks.ts';
import { viewSplitAdvice } from './split-advice.ts';
import type { TransactionView } from './transaction-view.ts';
import { stuckIntentText, viewTransactions } from './transaction-view.ts';
import type { VersionView } from './version-view.ts';
import { outdatedSpareText, unfinishedUpgradeText, viewVersions } from './version-view.ts';

/** @internal */
export interface NodeView extends NodeAnswer {
  readonly suspectedBy: readonly NodeId[];
  readonly leads: readonly GroupId[];
  readonly holds: readonly GroupId[];
}

/** @internal */
export interface ClusterView {
  readonly layout: Layout;
  readonly health: Health;
  /** The texts of the outages, the faults and the warnings, in that order. */
  readonly findings: readonly Finding[];
  /** How the cluster could use its nodes better. Unlike a finding, advice does not affect the health. */
  readonly advice: readonly string[];
  readonly outages: readonly Outage[];
  readonly faults: readonly NodeFault[];
  readonly nodes: readonly NodeView[];
  readonly groups: readonly GroupView[];
  readonly spares: readonly OutsiderStatus[];
  /** The spares that run an older release. Until the finalize, they are also among `spares`. */
  readonly outdatedSpares: readonly OutsiderStatus[];
  /** The former members that still run and are no spares. */
  readonly removed: readonly OutsiderStatus[];
  readonly leaders: LeadersView;
  readonly versions: VersionView;
  readonly change: ChangeProgress;
  /** The groups that `recover` has restarted. */
  readonly recovered: readonly GroupId[];
  readonly transactions: TransactionView;
  readonly indexBacklog: IndexBacklog | undefined;
  readonly quotas: readonly QuotaStatus[];
  readonly backup: BackupView | undefined;
  readonly restore: RestoreStatus | undefined;
  readonly revert: RevertView | undefined;
}

/**
 * `answers` has one entry for each node of the layout, in its order. A quota that `seesQuota` rejects leaves no trace
 * in the view. @internal
 */
export function viewCluster(
  layout: Layout,
  answers: readonly NodeAnswer[],
  wallMs: number,
  seesQuota: (prefix: string) => boolean = () => true,
): ClusterView {
  const groups = viewGroups(layout, answers);
  const leaders = viewLeaders(layout, groups);
  const transactions = viewTransactions(answers, groups);
  const quotas = viewQuotas(answers).filter(({ prefix }) => seesQuota(prefix));
  const backup = viewBackup(answers);
  const restore = viewRestore(groups);
  const versions = viewVersions(layout, answers);
  const outdatedSpares = outsidersOf(answers, 'outdatedSpares');
  const change = describeProgress({ layout, statuses: statusesOf(answers) });
  const outages = viewOutages(layout, answers, groups);
  const faults = nodeFaults(answers, wallMs);
  const detours = leaderWarnings(leaders, answers);
  // Nobody chose a default leader, so its lack of a Redis port is no mistake.
  const isLeaderChosen = layout.singleLeader?.isDefault !== true;
  const warnings = [
    ...diskWarnings(answers, groups),
    ...quotaWarnings(quotas),
    ...(isLeaderChosen ? detours : []),
    blockedChangeText(change),
    ...outdatedSpares.map(outdatedSpareText),
    oldVersionText(answers) ?? unfinishedUpgradeText(versions, answers),
    stuckIntentText(transactions, groups),
    clockSkewText(answers),
    staleTokensText(answers),
    partialSecurityText(answers) ?? unenforcedSecurityText(answers),
    missedBackupsText(backup),
    unfinishedRestoreText(restore),
    ...foreseenFaults(answers),
    ...viewRisks(layout, answers, groups),
  ].filter((warning) => warning !== undefined);
  return {
    layout,
    health: healthOf({ layout, answers, groups, outages, faults, warnings }),
    findings: [
      ...outages.map(({ text }): Finding => ({ kind: 'outage', text })),
      ...faults.map(({ text }): Finding => ({ kind: 'fault', text })),
      ...warnings.map((text): Finding => ({ kind: 'warning', text })),
    ],
    advice: [...viewSplitAdvice(layout, answers), ...(isLeaderChosen ? [] : detours)],
    outages,
    faults,
    nodes: answers.map((answer) => viewNode(answer, answers, groups)),
    groups,
    spares: outsidersOf(answers, 'spares'),
    outdatedSpares,
    removed: outsidersOf(answers, 'removed'),
    leaders,
    versions,
    change,
    recovered: recoveredGroups(layout),
    transactions,
    indexBacklog: viewIndexBacklog(groups),
    quotas,
    backup,
    restore,
    revert: viewRevert(layout, answers, wallMs),
  };
}

function viewNode(node: NodeAnswer, answers: readonly NodeAnswer[], groups: readonly GroupView[]): NodeView {
  return {
    ...node,
    suspectedBy: answers.filter(({ status }) => status?.suspected.includes(node.id)).map(({ id }) => id),
    leads: groups.filter(({ leader }) => leader === node.id).map(({ id }) => id),
    holds: groups.filter(({ members }) => members.includes(node.id)).map(({ id }) => id),
  };
}
