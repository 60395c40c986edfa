/** The records with which a cut completes the shadow of an heir: those that record-fates.ts leaves out. Stateless. */
import type { StateRecord } from '../../storage/storage-ports.ts';
import { TIMERS_TALLY } from '../expiry/timer-records.ts';
import { timelineAfterUpgrade } from '../history/reach.ts';
import type { Summary } from '../history/summary.ts';
import { emptySummary, summaryRecord } from '../history/summary.ts';
import { backlogOf } from '../indexes/index-records.ts';
import { encodeRecord } from '../side-records.ts';
import type { Heir } from '../splits/division.ts';
import type { Tables } from '../tables.ts';
import { leasesAtCut } from './divide-lease.ts';

/** Yields the records in key order, and changes no table. */
export function* recordsAtCut(tables: Tables, heir: Heir): Iterable<StateRecord> {
  const { keys, history, purges, indexes } = tables;
  const { group, division, tallies } = heir;
  yield* leasesAtCut(tables, heir);
  yield* keys.timers.recordsWith(tallies.get(TIMERS_TALLY) ?? 0);
  yield encodeRecord(summaryRecord, '', summaryAtCut(history.table.summary, heir));
  // The stored segments of the history stay with the parent, whose sweep erases the children's values too.
  yield* purges.recordsWith(group === division.parent ? {} : { segment: 0 });
  // An heir continues the numbers of the marks, so what a client has settled at the parent holds for it too.
  yield* indexes.recordsWith((registration) => ({
    ...backlogOf(registration, tallies),
    hasMarker: registration.hasMarker && division.heirOf(registration.marker) === group,
  }));
}

/** history/lineage.ts has the rules. The result shares parts with `summary`, so it must be encoded at once. */
function summaryAtCut(summary: Summary, { group, division }: Heir): Summary {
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
