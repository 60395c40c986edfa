/** Parses the moment that a revert returns to. Stateless. */
import { readDuration } from '@kvorum/common';
import { badArgument } from '../calls/options/arguments.ts';

/**
 * Matches a time of RFC 3339, with optional seconds. The zone is required, because a bare time could mean local time or
 * the UTC that listings show.
 */
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|[+-]\d\d:\d\d))$/;

/** Returns the moment in whole milliseconds since the Unix epoch. Throws `bad-request` if it is invalid. */
export function momentOf(to: unknown, nowMs: number): number {
  const timeMs = to instanceof Date ? to.getTime() : typeof to === 'string' ? readMoment(to, nowMs) : NaN;
  if (!Number.isNaN(timeMs)) return Math.max(0, Math.floor(timeMs));
  throw badArgument(
    'the moment must be a duration such as 10m, or a time with a zone such as 2030-01-31T09:00:00Z',
    to,
  );
}

function readMoment(text: string, nowMs: number): number {
  const [, day, time] = TIME.exec(text.toUpperCase()) ?? [];
  if (day === undefined) return nowMs - (readDuration(text) ?? NaN);
  // `Date` takes February 30 as a day in March.
  return new Date(day).toJSON()?.startsWith(day) ? Date.parse(`${day}T${time}`) : NaN;
}
