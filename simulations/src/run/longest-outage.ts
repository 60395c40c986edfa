import type { Run } from './run.ts';

export interface LongestOutage {
  /** The longest time without an acknowledged write, milliseconds. */
  readonly longestMs: number;
  /** Whether the cluster has stalled: no write was acknowledged in the second half of the period. */
  readonly standsStill: boolean;
}

export function longestOutage(run: Run, fromMs: number, toMs: number): LongestOutage {
  const times = [fromMs, ...run.load.acknowledgedMs.filter((atMs) => atMs > fromMs && atMs <= toMs), toMs];
  const outages = times.slice(1).map((atMs, place) => atMs - (times[place] as number));
  // The last interval is the one from the last acknowledgement to `toMs`.
  return { longestMs: Math.max(...outages), standsStill: (outages.at(-1) ?? 0) > (toMs - fromMs) / 2 };
}
