/**
 * Decides which backups are older than the --keep that they were taken with, without trusting the clock.
 *
 * A backup's age is the sum of the gaps between the backups from it to the latest. A gap spans one interval for each
 * sequence number, so the pruned backups of a frequent schedule still age those of a rare one. A gap of more than an
 * hour and more than twice that span, in either direction, is an outage or a jump of the clock, and counts as that
 * span. So an hourly backup that claims to be a year after the last one ages the others by an hour.
 */
import type { BackupName } from './names.ts';

const TRUSTED_GAP_MS = 3_600_000;

type Dated = Pick<BackupName, 'sequence' | 'timeMs'>;

export interface Schedule {
  readonly keepMs: number | undefined;
  readonly everyMs: number | undefined;
}

interface Gap {
  readonly ms: number;
  readonly intervals: number;
}

/**
 * Returns the backups that have outlived their own `keepMs`. One without it never expires. `backups` has the latest
 * first. The interval of `own` says nothing about the backups of other schedules.
 */
export function beyondOwnKeep<Backup extends Dated & Pick<Schedule, 'keepMs'>>(
  backups: readonly Backup[],
  own: Schedule,
): Backup[] {
  const keepsMs = new Set(backups.flatMap(({ keepMs }) => keepMs ?? []));
  return [...keepsMs].flatMap((keepMs) => {
    const everyMs = keepMs === own.keepMs ? own.everyMs : undefined;
    return expiredAmong(backups, keepMs, everyMs).filter((backup) => backup.keepMs === keepMs);
  });
}

/** `backups` and the result have the latest first. */
export function expiredAmong<Backup extends Dated>(
  backups: readonly Backup[],
  keepMs: number,
  everyMs: number | undefined,
): Backup[] {
  const gaps = backups.slice(1).map((earlier, index) => gapBetween(earlier, backups[index] as Backup));
  const intervalMs = everyMs ?? usualIntervalMs(gaps);
  let ageMs = 0;
  for (const [index, gap] of gaps.entries()) {
    const spanMs = gap.intervals * intervalMs;
    ageMs += Math.abs(gap.ms) > Math.max(TRUSTED_GAP_MS, 2 * spanMs) ? spanMs : gap.ms;
    if (ageMs > keepMs) return backups.slice(index + 1);
  }
  return [];
}

/** Two agents can choose the same sequence number. */
function gapBetween(earlier: Dated, later: Dated): Gap {
  const intervals = later.sequence > earlier.sequence ? later.sequence - earlier.sequence : 1;
  return { ms: later.timeMs - earlier.timeMs, intervals };
}

/** Takes the interval just below the median, which is no jump even if every second backup has a wrong clock. */
function usualIntervalMs(gaps: readonly Gap[]): number {
  const intervalsMs = gaps.map(({ ms, intervals }) => ms / intervals).sort((a, b) => a - b);
  return Math.max(0, intervalsMs[Math.floor(gaps.length / 2) - 1] ?? 0);
}
