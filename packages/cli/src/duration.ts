/**
 * Durations as users write and read them. A unit is required: Redis counts seconds and this client milliseconds, so a
 * bare number would be off by a factor of 1,000 for somebody.
 */
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN, LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN } from '@kvorum/common';
import { showBytes } from './show-bytes.ts';
import type { Word } from './words.ts';
import { UsageError } from './words.ts';

/** Largest first. */
const UNIT_MS = new Map([
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1000],
  ['ms', 1],
]);
const TERM = /(\d+(?:\.\d+)?)(ms|s|m|h|d)/gy;

export interface DurationRange {
  readonly minMs: number;
  readonly maxMs: number;
}

export const keyTtlRange: DurationRange = { minMs: KEY_TTL_MS_MIN, maxMs: KEY_TTL_MS_MAX };
export const leaseTtlRange: DurationRange = { minMs: LEASE_TTL_MS_MIN, maxMs: LEASE_TTL_MS_MAX };

/** Parses "500ms", "1.5s" or "1h30m" into whole milliseconds. `name` is the flag or argument, for the message. */
export function parseDuration(name: string, { text, bytes }: Word, range?: DurationRange): number {
  const refuse = (rule: string): UsageError =>
    new UsageError(`${name} ${rule}, not "${showBytes(bytes)}"; nothing was applied`);
  if (/^-[\d.]|^0+(?:\.0+)?$/.test(text)) throw refuse('must be greater than zero, such as 10s');
  if (/^\d+(?:\.\d+)?$/.test(text)) throw refuse(`needs a unit (ms, s, m, h or d), such as ${text}s`);
  const terms = [...text.matchAll(TERM)];
  if (terms.length === 0 || terms.map(([term]) => term).join('') !== text)
    throw refuse('is a duration such as 500ms, 10s, 5m, 1h30m or 7d');
  const sumMs = terms.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNIT_MS.get(unit) as number), 0);
  const durationMs = Math.round(sumMs);
  if (range !== undefined && (durationMs < range.minMs || durationMs > range.maxMs))
    throw refuse(`must be from ${showDuration(range.minMs)} to ${showDuration(range.maxMs)}`);
  if (sumMs < 1) throw refuse(sumMs === 0 ? 'must be greater than zero, such as 10s' : 'must be at least 1ms');
  if (sumMs > Number.MAX_SAFE_INTEGER) throw refuse('must be shorter');
  return durationMs;
}

/** The exact duration, in a form that {@link parseDuration} accepts: "750ms", "9.5s", "1h30m". */
export function showDuration(durationMs: number): string {
  let restMs = Math.round(durationMs);
  if (restMs < 1000) return `${restMs}ms`;
  let shown = '';
  for (const [unit, unitMs] of UNIT_MS) {
    if (unit === 's') break;
    if (restMs >= unitMs) shown += `${Math.floor(restMs / unitMs)}${unit}`;
    restMs %= unitMs;
  }
  return restMs === 0 ? shown : `${shown}${restMs / 1000}s`;
}
