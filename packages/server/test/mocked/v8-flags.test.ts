import { setFlagsFromString } from 'node:v8';
import { expect, it, onTestFinished, vi } from 'vitest';
import { paceOptimizer } from '../../src/adapters/process/v8-flags.ts';

vi.mock('node:v8');

it.runIf(process.versions.node.startsWith('20.'))(
  'lowers the interrupt budget for good after one busy second, and not for slow traffic',
  () => {
    const now = vi.spyOn(performance, 'now').mockReturnValue(0);
    onTestFinished(() => now.mockRestore());
    const count = paceOptimizer();
    const budgetsAfter = (gapsMs) => {
      for (const gapMs of gapsMs) {
        now.mockReturnValue(performance.now() + gapMs);
        count(40_000);
      }
      return vi.mocked(setFlagsFromString).mock.calls.map(([flag]) => Number(flag.split('=')[1]));
    };
    expect(budgetsAfter([60_000, 2000, 2000])).toEqual([200_000]);
    expect(budgetsAfter([500, 60_000, 500])).toEqual([200_000, 24_000]);
  },
);
