/** Describes what a split costs. The member that gets the change refuses one that must not start. Stateless. */
import type { Layout } from '@kvorum/common';
import { plannedCountsOf, splitBytes } from '@kvorum/common/internal';
import type { SplitPlan } from '../cluster.ts';
import type { Survey } from '../status/survey.ts';

/** Returns the plan of the split that `after` prepares, if any. */
export function planSplit(before: Survey, after: Layout): SplitPlan | undefined {
  const to = plannedCountsOf(after)?.at(-1);
  if (to === undefined) return undefined;
  const needs = [...before.statuses].flatMap(([node, { splitNeeds }]) => (splitNeeds ? { node, ...splitNeeds } : []));
  const from = after.groups.length - 1;
  const disks = needs.map((own) => ({
    node: own.node,
    neededBytes: splitBytes(own, to / from),
    spareBytes: own.spareBytes,
  }));
  const durationsMs = needs.map((own) => (own.durationMs * splitBytes(own, to / from)) / Math.max(1, own.bytes));
  return { from, to, disks, durationMs: Math.ceil(Math.max(0, ...durationsMs)) };
}
