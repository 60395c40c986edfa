/**
 * The value of `--expires`: a duration or a point in time.
 */
import { InvalidArgumentError } from 'commander';

const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
/** A time of day needs its zone: the cluster and the operator may be in different ones. */
const TIME = /^(\d{4}-\d\d-\d\d)(?:T\d\d:\d\d(?::\d\d(?:\.\d{1,3})?)?(?:Z|[+-]\d\d:\d\d))?$/;

/** Returns milliseconds since the Unix epoch. */
export function parseExpiry(text: string, nowMs: number): number {
  const [, count, unit = ''] = /^(\d{1,7})([smhd])$/.exec(text) ?? [];
  const atMs = count === undefined ? parseTime(text) : nowMs + Number(count) * (UNIT_MS[unit] as number);
  if (Number.isNaN(atMs))
    throw new InvalidArgumentError(
      'Give a duration (90s, 15m, 12h, 30d), a date (2030-01-31) or a time (2030-01-31T12:00Z).',
    );
  if (atMs <= nowMs) throw new InvalidArgumentError('The expiry must be in the future.');
  return atMs;
}

function parseTime(text: string): number {
  const date = TIME.exec(text)?.[1];
  // Date.parse reads February 30 as a day in March.
  const isDate = date !== undefined && new Date(date).toJSON()?.startsWith(date);
  return isDate ? Date.parse(text) : NaN;
}
