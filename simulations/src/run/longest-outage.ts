import type { Run } from './run.ts';

export interface LongestOutage {
  /** The longest time without an acknowledged write, milliseconds. */
  readonly longestMs: number;
  /** Nothing was acknowledged any more until the end. */
  readonly standsStill: boolean;
}

export function longestOutage(run: Run, fromMs: number, toMs: number): LongestOutage {
  const times = [fromMs, ...run.load.acknowledgedMs.filter((atMs) => atMs > fromMs && atMs <= toMs), toMs];
  const outages = times.slice(1).map((atMs, place) => atMs - (times[place] as number));
  // The clients gave up waiting long before.
  return { longestMs: Math.max(...outages), standsStill: (outages.at(-1) ?? 0) > (toMs - fromMs) / 2 };
}
