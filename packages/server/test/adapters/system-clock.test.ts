import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../src/adapters/process/system-clock.ts';

test('an overdue timer fires without a negative delay, of which Node.js 22 warns', async () => {
  const setTimeout = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => setTimeout.mockRestore());
  await new Promise((resolve) => systemClock.setTimer(-5, resolve));
  expect(setTimeout).toHaveBeenCalledWith(expect.any(Function), 0);
});
