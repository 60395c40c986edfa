/**
 * Loss, repetition, reordering and crashes that lose what was not written: every answer fits one order of all
 * operations.
 */
import { expect, it } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { runRegister } from './register-schedule.ts';

const SCHEDULES = runsOf(100);
const STEPS = 500;
const MEMBERS = [
  [7, 2, 40],
  [3, 9, 1, 12, 5],
];

it.each(Object.entries(runRegister))('a register stays consistent under random schedules: %s', (_, run) => {
  let answered = 0;
  for (let seed = 1; seed <= SCHEDULES; seed += 1) {
    answered += run(MEMBERS[seed % MEMBERS.length] ?? [], seed, STEPS);
  }
  expect(answered).toBeGreaterThan(20 * SCHEDULES);
});
