/**
 * Which changes a group's history is guaranteed to have: all above its floor, except for those in its omissions.
 * Stateless.
 */
import type { KeyRange, Version } from '@kvorum/common';
import { equalBytes } from '@kvorum/common';
import type { HistoryReach } from '@kvorum/common/internal';
import { isHidden, NEVER } from '@kvorum/common/internal';
import { compareKey } from '../../storage/key-order.ts';
import type { Summary } from './summary.ts';
import { Timeline } from './timeline.ts';

/** The first of the prefixes with which the key between these offsets begins. */
export function prefixOf(
  key: Uint8Array,
  start: number,
  end: number,
  prefixes: readonly Uint8Array[],
): Uint8Array | undefined {
  return prefixes.find((prefix) => compareKey(prefix, key, start, Math.min(end, start + prefix.length)) === 0);
}

/** Notes that the history lacks a change under the prefix. */
export function widenOmission({ omissions }: Summary, prefix: Uint8Array, through: Version, timeMs: number): void {
  const omission = omissions.find((each) => equalBytes(each.prefix, prefix));
  if (omission === undefined) omissions.push({ prefix, through, timeMs });
  else {
    omission.through = through;
    omission.timeMs = timeMs;
  }
}

export function hasOmissionAfter({ omissions }: Summary, range: KeyRange, revision: Version): boolean {
  return omissions.some(({ prefix, through }) => through > revision && overlaps(range, prefix));
}

export function reachOf(summary: Summary, range: KeyRange): HistoryReach {
  const { floor, isRecording, policy } = summary;
  const { bornMs, sinceMs, nowMs } = summary.timeline ?? timelineAfterUpgrade(summary);
  const open = (policy.excluded ?? []).map((prefix) => ({ prefix, through: NEVER, timeMs: NEVER }));
  const omissions = [...open, ...summary.omissions].flatMap((omission) =>
    overlaps(range, omission.prefix) ? { ...omission } : [],
  );
  return { floor, sinceMs: isRecording ? sinceMs : NEVER, bornMs, nowMs, gaps: omissions };
}

/**
 * The first timeline of an upgraded history. The times of cluster version 3 are no consistent cuts, so the timeline
 * begins after them.
 */
export function timelineAfterUpgrade({ header, spans }: Summary): Timeline {
  return new Timeline(0, Math.max(header.wallMs, ...spans.map(({ wallMsMax }) => wallMsMax)));
}

export function overlaps({ start, end }: KeyRange, prefix: Uint8Array): boolean {
  if (isHidden(prefix) !== isHidden(start)) return false;
  if (prefixOf(start, 0, start.length, [prefix]) !== undefined) return true;
  const order = (key: Uint8Array): number => compareKey(key, prefix, 0, prefix.length);
  return order(start) < 0 && (end === undefined || order(end) > 0);
}
