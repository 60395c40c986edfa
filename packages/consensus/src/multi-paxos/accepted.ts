/**
 * In which ballot each entry of a log was accepted last. A new leader has a log accepted again from its beginning on, so along the log
 * these ballots fall, where the terms in which entries were made grow.
 */
import type { TermRun } from '../term-log/terms.ts';

/** The ballot in which the entry at `index`, which is in the log, was accepted. */
export function acceptedAt(accepted: readonly TermRun[], index: number): number {
  return accepted.findLast(({ from }) => from <= index)?.term ?? 0;
}

/** After a log of `length` entries was accepted in `ballot` up to `end`. */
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
