import { expect, onTestFinished, test, vi } from 'vitest';
import { realTimers, SystemClock } from '../src/adapters/system-clock.ts';

test('an overdue timer fires without a negative delay, of which Node.js 22 warns', async () => {
  const setTimeout = vi.spyOn(realTimers, 'setTimeout');
  onTestFinished(() => setTimeout.mockRestore());
  await new Promise((resolve) => new SystemClock().setTimer(-5, resolve));
  expect(setTimeout).toHaveBeenCalledExactlyOnceWith(expect.any(Function), 0);
});
