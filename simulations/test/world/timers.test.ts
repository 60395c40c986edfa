import { expect, it } from 'vitest';
import { SimulatedProcess } from '../../src/world/process.ts';
import { Schedule } from '../../src/world/schedule.ts';

it('the clock advances before a timer fires, however short its delay', () => {
  const schedule = new Schedule(1);
  const clock = new SimulatedProcess(schedule).fence().clock();
  let firedMs: number | undefined;
  clock.setTimer(1e-9, () => (firedMs = clock.monotonicMs()));
  schedule.runTo(1000);
  expect(firedMs).toBeGreaterThan(0);
});
