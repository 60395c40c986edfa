import { expect, it } from 'vitest';
import { BackOff } from '../../src/core/links/back-off.ts';

function timeoutAfter(backOff: BackOff, startMs: number, timeoutMs: number, isRetry = true): number {
  backOff.onTimedOut({ startMs, isRetry }, timeoutMs, startMs + timeoutMs);
  return backOff.timeoutMs(startMs + timeoutMs);
}

it('ignores attempts that time out together, with an answer in between, or in another call', () => {
  const backOff = new BackOff();
  expect([timeoutAfter(backOff, 0, 1000), timeoutAfter(backOff, 20, 1000)]).toEqual([0, 0]);
  backOff.onAnswered(false);
  expect([timeoutAfter(backOff, 2000, 1000), timeoutAfter(backOff, 4000, 1000, false)]).toEqual([0, 0]);
});

it('doubles from the second timeout on, up to a limit', () => {
  const backOff = new BackOff();
  const attempts = [1000, 1000, 2000, 4000, 8000];
  expect(attempts.map((timeoutMs, at) => timeoutAfter(backOff, 5000 * at, timeoutMs))).toEqual([
    0, 2000, 4000, 8000, 8000,
  ]);
});

it('ends after four of its lengths, or after a prompt write', () => {
  const backOff = new BackOff();
  timeoutAfter(backOff, 0, 1000);
  timeoutAfter(backOff, 1000, 1000);
  backOff.onAnswered(false);
  expect([backOff.timeoutMs(9999), backOff.timeoutMs(10_000)]).toEqual([2000, 0]);
  backOff.onAnswered(true);
  expect(backOff.timeoutMs(3000)).toBe(0);
});
