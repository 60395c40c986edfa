/** The summary with which each heir of a split group continues the history. lineage.ts has the rules. Stateless. */
import type { Heir } from '../division.ts';
import { timelineAfterUpgrade } from './reach.ts';
import type { Summary } from './summary.ts';
import { emptySummary } from './summary.ts';

/** The result shares parts with `summary`, so it must be encoded at once. */
export function summaryAtCut(summary: Summary, { group, division }: Heir): Summary {
  const { parent, routing } = division;
  // The parent's open segment stays open. Its later changes are no child's, so the filter leaves them out.
  const firstSegment = summary.openNumber + (summary.open.length > 0 ? 1 : 0);
  const timeline = summary.timeline ?? timelineAfterUpgrade(summary);
  const lineage = {
    routing,
    firstSegments: [...(summary.lineage?.firstSegments ?? []), firstSegment],
    inherited: summary.lineage?.inherited,
  };
  if (group === parent) return { ...summary, timeline, defersFrom: summary.defersFrom ?? firstSegment, lineage };
  // No change of the child's keys lies between this revision and the cut, unless an omission covers it.
  const revision = Math.max(summary.floor, summary.spans.at(-1)?.through ?? lineage.inherited?.revision ?? 0);
  return {
    ...summary,
    spans: [],
    firstStored: firstSegment,
    openNumber: firstSegment,
    open: emptySummary().open,
    timeline,
    defersFrom: firstSegment,
    lineage: { ...lineage, inherited: { parent, firstSegment, revision, timeMs: timeline.nowMs } },
  };
}
