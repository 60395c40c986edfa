/**
 * The threshold at which the wall clocks of two nodes disagree, and the wording that the log and `status` use for it.
 */

/** The largest offset at which two clocks still agree. The alert KvorumClockSkew has the same threshold. */
export const CLOCK_OFFSET_MS_MAX = 1000;

export const CLOCK_REMEDY =
  'token expiry and the times in the history depend on the clocks, so synchronize them with NTP';

/** Words an offset, for example "2.5 s ahead of". */
export function describeClockOffset(offsetMs: number): string {
  return `${(Math.abs(offsetMs) / 1000).toFixed(1)} s ${offsetMs > 0 ? 'ahead of' : 'behind'}`;
}
