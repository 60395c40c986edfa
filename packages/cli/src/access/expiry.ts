/**
 * The value of `--expires`: a duration or a point in time.
 */
import { InvalidArgumentError } from 'commander';
import { readDuration } from '@kvorum/common';

/** Ten million days, well within the range of a Date. */
const EXPIRY_MS_MAX = 1e7 * 86_400_000;
/** A time of day needs its zone: the cluster and the operator may be in different ones. */
const TIME = /^(\d{4}-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?(?:Z|[+-]\d\d:\d\d))?$/;

/** Returns milliseconds since the Unix epoch. */
export function parseExpiry(text: string, nowMs: number): number {
  const durationMs = readDuration(text);
  const atMs = durationMs === undefined ? parseTime(text) : nowMs + Math.round(durationMs);
  if (Number.isNaN(atMs))
    throw new InvalidArgumentError(
      'Give a duration (90s, 1h30m, 30d), a date (2030-01-31) or a time (2030-01-31T12:00Z).',
    );
  if (atMs <= nowMs) throw new InvalidArgumentError('The expiry must be in the future.');
  if (atMs > nowMs + EXPIRY_MS_MAX)
    throw new InvalidArgumentError('The expiry is too far ahead; leave out --expires for a token that never expires.');
  return atMs;
}

function parseTime(text: string): number {
  const date = TIME.exec(text)?.[1];
  // Date.parse reads February 30 as a day in March.
  const isDate = date !== undefined && new Date(date).toJSON()?.startsWith(date);
  return isDate ? Date.parse(text) : NaN;
}
