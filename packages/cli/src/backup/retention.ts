/**
 * Decides which backups are older than --keep, without trusting the clock.
 *
 * A backup's age is the sum of the gaps between the backups from it to the latest. A gap of more than an hour and more
 * than two intervals, in either direction, is an outage or a jump of the clock, and counts as one interval. So an
 * hourly backup that claims to be a year after the last one ages the others by an hour.
 */

const TRUSTED_GAP_MS = 3_600_000;

/** `backups` and the result have the latest first. */
export function expiredAmong<Backup extends { readonly timeMs: number }>(
  backups: readonly Backup[],
  keepMs: number,
  everyMs: number | undefined,
): Backup[] {
  const gapsMs = backups.slice(1).map(({ timeMs }, index) => (backups[index] as Backup).timeMs - timeMs);
  const intervalMs = everyMs ?? usualGapMs(gapsMs);
  const trustedMs = Math.max(TRUSTED_GAP_MS, 2 * intervalMs);
  let ageMs = 0;
  for (const [index, gapMs] of gapsMs.entries()) {
    ageMs += Math.abs(gapMs) > trustedMs ? intervalMs : gapMs;
    if (ageMs > keepMs) return backups.slice(index + 1);
  }
  return [];
}

/** Takes the gap just below the median, which is no jump even if every second backup has a wrong clock. */
function usualGapMs(gapsMs: readonly number[]): number {
  return Math.max(0, gapsMs.toSorted((a, b) => a - b)[Math.floor(gapsMs.length / 2) - 1] ?? 0);
}
