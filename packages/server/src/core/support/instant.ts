/**
 * Upper bounds on the time that has passed since a moment, for claims of freshness. Stateless.
 */
import type { Clock } from '@kvorum/common';

export interface Instant {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The local clock may advance only 19 seconds while 20 pass. */
const CLOCK_DRIFT = 20 / 19;

export function instantOf(clock: Pick<Clock, 'monotonicMs' | 'wallMs'>): Instant {
  return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
}

/**
 * Uses both clocks: the monotonic one may stop while the machine is suspended, and a wall clock jump can only raise the
 * result.
 */
export function elapsedMsAtMost(since: Instant, now: Instant): number {
  return Math.max(now.monotonicMs - since.monotonicMs, now.wallMs - since.wallMs) * CLOCK_DRIFT;
}
