import { expect, it } from 'vitest';
import { SimulatedProcess } from '../../src/world/process.ts';
import { Schedule } from '../../src/world/schedule.ts';

it('time passes during a timer, however short it is', () => {
  const schedule = new Schedule(1);
  const clock = new SimulatedProcess(schedule).fence().clock();
  let firedMs: number | undefined;
  clock.setTimer(1e-9, () => (firedMs = clock.monotonicMs()));
  schedule.runTo(1000);
  expect(firedMs).toBeGreaterThan(0);
});
