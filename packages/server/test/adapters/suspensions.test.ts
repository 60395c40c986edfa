import { expect, it } from 'vitest';
import { Suspensions } from '../../src/adapters/process/suspensions.ts';

it('counts what both the wall clock and the uptime show, and reads the uptime only after a step', () => {
  const machine = { monotonicMs: 5, wallMs: 1e12, uptimeMs: 9000, uptimeReads: 0 };
  const suspensions = new Suspensions({
    monotonicMs: () => machine.monotonicMs,
    wallMs: () => machine.wallMs,
    uptimeMs: () => {
      machine.uptimeReads += 1;
      return machine.uptimeMs;
    },
  });
  const totalAfter = (monotonicMs: number, wallMs: number, uptimeMs: number): number => {
    machine.monotonicMs += monotonicMs;
    machine.wallMs += wallMs;
    machine.uptimeMs += uptimeMs;
    return suspensions.totalMs();
  };
  expect([totalAfter(60_000, 60_000, 60_000), machine.uptimeReads]).toEqual([0, 1]);
  expect([totalAfter(10, 86_400_000, 10), totalAfter(10, -86_400_000, 10)]).toEqual([0, 0]);
  expect(totalAfter(10, 60_010, 60_010)).toBe(60_000);
  // The clock is also set during a suspension.
  expect(totalAfter(10, 86_400_000, 5010)).toBe(65_000);
  expect(totalAfter(10, 5000, NaN)).toBe(65_000);
});
