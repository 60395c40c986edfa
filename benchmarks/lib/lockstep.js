/**
 * Loads several stores at the same time, in rounds that end when every store has finished. All then work at the same
 * pace on a machine in the same state, and differ only in the CPU time that the work costs them. This says nothing
 * about waiting.
 */
import { during } from './load.js';
import { meter } from './processes.js';
import { sum } from './statistics.js';

/** For the clients. So many cold servers starve each other. */
export const TIMEOUT_MS = 120_000;
const CALLS_PER_ROUND = 10;

/**
 * A side is a `driver` and its `load`. Returns for each its operations, the duration, and the CPU time of each server
 * and main thread.
 */
export async function inLockstep(sides, seconds) {
  const meters = sides.map(({ driver }) => meter(driver.store.pids));
  const counts = sides.map(() => 0);
  const startMs = performance.now();
  const run = async (index) => {
    const { driver, load } = sides[index];
    const { count } = await driver.run({ ...load, calls: CALLS_PER_ROUND });
    counts[index] += count;
  };
  // The sides take turns to begin.
  for (let round = 0, hasTime = during(seconds * 1000); hasTime(); round += 1)
    await Promise.all(sides.map((_, place) => run((round + place) % sides.length)));
  const tookMs = performance.now() - startMs;
  return meters.map((used, index) => ({
    count: counts[index],
    tookMs,
    allUs: sum(used('cpuUs')),
    mainUs: used('mainUs'),
  }));
}
