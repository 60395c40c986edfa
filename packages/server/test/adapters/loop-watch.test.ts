/** Whether the loop turns, and for how long it did not. */
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { LoopWatch } from '../../src/adapters/process/loop-watch.ts';

function start(): { watch: LoopWatch; clock: ManualClock; periods: [number, number][] } {
  const periods: [number, number][] = [];
  const clock = new ManualClock();
  const watch = new LoopWatch(
    clock,
    250,
    () => 0.5,
    (utilization, stoodStillMs) => periods.push([utilization, stoodStillMs]),
  );
  return { watch, clock, periods };
}

it('a responsive event loop reports no stall, and its last turn is at most one period old', () => {
  const { watch, clock, periods } = start();
  for (let n = 0; n < 100; n += 1) {
    clock.advance(100);
    expect(watch.sinceTurnMs).toBeLessThanOrEqual(250);
  }
  expect(periods.length).toBe(40);
  expect(periods.every(([utilization, stoodStillMs]) => utilization === 0.5 && stoodStillMs === 0)).toBe(true);
});

it('a blocked event loop reports the length of the stall once it runs again', () => {
  const { watch, clock, periods } = start();
  clock.advance(250);
  clock.standStill(249);
  expect(watch.sinceTurnMs).toBe(249);
  clock.standStill(5001);
  expect(periods.at(-1)).toEqual([0.5, 5000]);
  expect(watch.sinceTurnMs).toBe(0);
});

it('a timer that fires one period late does not count as a stall', () => {
  const { clock, periods } = start();
  clock.standStill(500);
  expect(periods).toEqual([[0.5, 0]]);
});
