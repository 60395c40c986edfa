/**
 * Tracks the ballot in which each log entry was last accepted. A new leader has its log accepted again from the
 * beginning, so these ballots decrease along the log, whereas the terms in which the entries were created increase.
 */
import type { TermRun } from '../term-log/terms.ts';

/** The ballot in which the entry at `index`, which is in the log, was accepted. */
export function acceptedAt(accepted: readonly TermRun[], index: number): number {
  return accepted.findLast(({ from }) => from <= index)?.term ?? 0;
}

/** Returns the runs after a log of `length` entries has been accepted in `ballot` up to `end`. */
export function acceptBelow(
  accepted: readonly TermRun[],
  ballot: number,
  end: number,
  length: number,
): readonly TermRun[] {
  const first = { from: 0, term: ballot };
  if (end >= length) return [first];
  return [first, { from: end, term: acceptedAt(accepted, end) }, ...accepted.filter(({ from }) => from > end)];
}
