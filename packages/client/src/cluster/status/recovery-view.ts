/**
 * The last backup, an unfinished restore and the reach of a revert, as the nodes' statuses report them, which needs no
 * quorum. Stateless.
 */
import type { Layout } from '@kvorum/common';
import { showDuration } from '@kvorum/common';
import type { BackupStatus, GroupStatus, NodeStatus, RevertReach, Unchecked } from '@kvorum/common/internal';
import { BACKUP_RECORD_GROUP, dataGroups, fieldsOf } from '@kvorum/common/internal';
import type { GroupView } from './group-views.ts';
import type { NodeAnswer } from './node-answer.ts';
import type { RestoreStatus } from './node-status.ts';

type Answers = readonly Pick<NodeAnswer, 'status'>[];

/** The number of missed backups that calls for a warning. The alert KvorumBackupsMissed uses the same. */
const OVERDUE_MISSES = 2;

export interface BackupView extends BackupStatus {
  /** Whether at least two scheduled backups in a row are missing. */
  readonly overdue: boolean;
}

/**
 * How far back a revert of any prefix can go. `sinceMs` is the earliest time that every partition can serve, apart from
 * excluded or purged keys, and `reachMs` is how long ago that was.
 */
export type RevertView =
  | { readonly state: 'available'; readonly sinceMs: number; readonly reachMs: number }
  /** `empty`: nothing has been written yet. `unavailable`: a partition can serve no revert. */
  | { readonly state: 'empty' | 'unavailable' };

/** Returns undefined if the cluster keeps no backup record, or no replica of it has answered. */
export function viewBackup(answers: Answers): BackupView | undefined {
  const report = latestReports(answers).get(BACKUP_RECORD_GROUP);
  const { takenMs, ageMs, everyMs, missed } = fieldsOf<BackupStatus>(report?.backup);
  if (typeof missed !== 'number') return undefined;
  return {
    takenMs: numberOrNull(takenMs),
    ageMs: numberOrNull(ageMs),
    everyMs: numberOrNull(everyMs),
    missed,
    overdue: missed >= OVERDUE_MISSES,
  };
}

export function missedBackupsText(backup: BackupView | undefined): string | undefined {
  if (backup?.overdue !== true || backup.everyMs === null) return undefined;
  return (
    `a backup is due every ${showDuration(backup.everyMs)}, and the last ${backup.missed} are missing; ` +
    'check the backup agent, or end its schedule with "kvorum cluster set backup-interval off"'
  );
}

/** Sums up the groups' restore markers. Returns undefined if no group has one. */
export function viewRestore(groups: readonly GroupView[]): RestoreStatus | undefined {
  const markers = groups.flatMap(({ latest }) => latest?.restore ?? []);
  const [first] = markers;
  if (first === undefined) return undefined;
  const restored = markers.reduce((sum, marker) => sum + marker.restored, 0);
  return { ...first, restored, resumable: markers.every(({ resumable }) => resumable) };
}

export function unfinishedRestoreText(restore: RestoreStatus | undefined): string | undefined {
  if (restore === undefined) return undefined;
  const rerun = restore.resumable
    ? 'if it was interrupted, run "kvorum client restore" again with the same backup, or '
    : '';
  return `a restore is unfinished, so keys may be missing; ${rerun}empty the cluster with "kvorum client restore --abandon"`;
}

/** Finds the earliest moment that a revert accepts. Returns undefined unless every partition has reported its reach. */
export function viewRevert(layout: Layout, answers: Answers, nowMs: number): RevertView | undefined {
  const latest = latestReports(answers);
  const reports = dataGroups(layout).map((group) => latest.get(group));
  if (reports.some((report) => report?.revert === undefined)) return undefined;
  const written = reports.filter((report) => report?.revision !== 0);
  if (written.length === 0) return { state: 'empty' };
  let completeSinceMs = 0;
  let clusterBornMs = Infinity;
  for (const report of written) {
    const { sinceMs, bornMs } = fieldsOf<RevertReach>(report?.revert);
    if (typeof sinceMs !== 'number' || typeof bornMs !== 'number') return { state: 'unavailable' };
    completeSinceMs = Math.max(completeSinceMs, sinceMs);
    clusterBornMs = Math.min(clusterBornMs, bornMs);
  }
  const sinceMs = Math.max(completeSinceMs, clusterBornMs);
  return { state: 'available', sinceMs, reachMs: Math.max(0, nowMs - sinceMs) };
}

/** For each group, the report of the replica that has applied the most. */
function latestReports(answers: Answers): Map<unknown, Unchecked<GroupStatus>> {
  const reports = answers.flatMap(({ status }) => fieldsOf<NodeStatus>(status?.raw).groups).map(fieldsOf<GroupStatus>);
  reports.sort((a, b) => (numberOrNull(a.appliedIndex) ?? 0) - (numberOrNull(b.appliedIndex) ?? 0));
  return new Map(reports.map((report) => [report.group, report]));
}

function numberOrNull(value: unknown): number | null {
  return typeof value === 'number' && Number.isFinite(value) ? value : null;
}
