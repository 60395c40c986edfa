/**
 * Durations in arguments. A unit is required: Redis counts seconds and this client milliseconds, so a
 * bare number would be off by a factor of 1,000 for somebody. Only --timeout also takes bare milliseconds.
 */
import {
  KEY_TTL_MS_MAX,
  KEY_TTL_MS_MIN,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  readDuration,
  showDuration,
} from '@kvorum/common';
import { showBytes } from '../text/show-bytes.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

export interface DurationRange {
  readonly minMs: number;
  readonly maxMs: number;
}

export const keyTtlRange: DurationRange = { minMs: KEY_TTL_MS_MIN, maxMs: KEY_TTL_MS_MAX };
export const leaseTtlRange: DurationRange = { minMs: LEASE_TTL_MS_MIN, maxMs: LEASE_TTL_MS_MAX };

/** Parses "500ms", "1.5s" or "1h30m" into whole milliseconds. `name` is the flag or argument, for the message. */
export function parseDuration(name: string, { text, bytes }: Word, range?: DurationRange, bareUnit?: 'ms'): number {
  const refuse = (rule: string): UsageError =>
    new UsageError(`${name} ${rule}, not "${showBytes(bytes)}"; nothing was applied`);
  if (/^-[\d.]|^0+(?:\.0+)?$/.test(text)) throw refuse('must be greater than zero, such as 10s');
  const sumMs = readDuration(text, bareUnit);
  if (sumMs === undefined && /^\d+(?:\.\d+)?$/.test(text))
    throw refuse(`needs a unit (ms, s, m, h or d), such as ${text}s`);
  if (sumMs === undefined) throw refuse('is a duration such as 500ms, 10s, 5m, 1h30m or 7d');
  const durationMs = Math.round(sumMs);
  if (range !== undefined && (durationMs < range.minMs || durationMs > range.maxMs))
    throw refuse(`must be from ${showDuration(range.minMs)} to ${showDuration(range.maxMs)}`);
  if (sumMs < 1) throw refuse(sumMs === 0 ? 'must be greater than zero, such as 10s' : 'must be at least 1ms');
  if (sumMs > Number.MAX_SAFE_INTEGER) throw refuse('must be shorter');
  return durationMs;
}
