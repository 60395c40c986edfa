import { setFlagsFromString } from 'node:v8';
import { expect, it, onTestFinished, vi } from 'vitest';
import { paceOptimizer } from '../../src/adapters/process/v8-flags.ts';

vi.mock('node:v8');

it.runIf(process.versions.node.startsWith('20.'))(
  'lowers the interrupt budget as the rate of traffic rises, and raises it again afterwards',
  () => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    onTestFinished(() => now.mockRestore());
    const count = paceOptimizer();
    for (const stepMs of [60_000, 1000, 100, 0, 60_000]) {
      now.mockReturnValue(performance.now() + stepMs);
      count(100_000);
    }
    const budgets = vi.mocked(setFlagsFromString).mock.calls.map(([flag]) => Number(flag.split('=')[1]));
    expect(budgets).toEqual([400_000, 48_000, 24_000, 400_000]);
  },
);
