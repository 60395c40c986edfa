/**
 * Derives the progress of a split, and what it waits for, from a survey. Pure functions.
 */
import type { GroupId } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import { dataGroups, isSplitting, plannedCountsOf, splitsOf } from '@kvorum/common/internal';
import type { SplitProgress } from '../cluster.ts';
import type { Survey } from './node-answer.ts';
import { STALLED_MS } from './stall-blocker.ts';

export function describeSplit(survey: Survey): SplitProgress | undefined {
  const { layout, statuses } = survey;
  const to = layout.goal?.partitions;
  if (to === undefined || !isSplitting(layout)) return undefined;
  if (plannedCountsOf(layout) === undefined) return { stage: 'cutting', to, serving: to - unledGroups(survey).length };
  const reports = [...statuses.values()].flatMap(({ shadows }) => shadows ?? []);
  const copiedBytes = reports.reduce((sum, report) => sum + report.copiedBytes, 0);
  const totalBytes = reports.reduce((sum, report) => sum + report.totalBytes, 0);
  return { stage: 'preparing', to, copiedBytes, totalBytes };
}

/** Explains a split that waits although every group has a quorum. */
export function splitBlocker(survey: Survey, { stage }: SplitProgress): string | undefined {
  const { layout, statuses } = survey;
  const informed = [...statuses.values()].filter(({ epoch }) => epoch === layout.epoch);
  const stalled = informed.filter(({ changeIdleMs = 0 }) => changeIdleMs >= STALLED_MS);
  if (stage === 'cutting') {
    const [group] = unledGroups(survey);
    if (group === undefined || stalled.length === 0 || stalled.length < informed.length) return undefined;
    return `group ${group} does not serve yet; see the server logs of its members`;
  }
  const isRestoring = [...statuses.values()].some(({ groups }) => groups.some(({ restore }) => restore !== undefined));
  if (isRestoring) return 'a restore is unfinished; finish or abandon it, or cancel the change';
  const stuck = stalled.find(({ shadows }) => shadows?.isReady === false);
  if (stuck !== undefined)
    return `${nodeName(stuck.node)} makes no progress with its copy; see the server log there, or cancel the change`;
  return stalled.length === statuses.size
    ? 'a large transaction is open; wait for its end, or cancel the change'
    : undefined;
}

/** The partitions without a leader that has made all the cuts of the layout. */
function unledGroups({ layout, statuses }: Survey): GroupId[] {
  const replicas = [...statuses.values()].flatMap(({ groups }) => groups);
  const leaders = replicas.filter(({ leading, splits = 0 }) => leading && splits === splitsOf(layout));
  const led = new Set(leaders.map(({ group }) => group));
  return dataGroups(layout).filter((group) => !led.has(group));
}
