import { setFlagsFromString } from 'node:v8';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { paceOptimizer } from '../../src/adapters/process/v8-flags.ts';

vi.mock('node:v8');

/** The interrupt budgets that are set while 40 kB arrive after each of these gaps. */
function budgetsFor(gapsMs) {
  vi.mocked(setFlagsFromString).mockClear();
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const count = paceOptimizer();
  for (const gapMs of gapsMs) {
    vi.advanceTimersByTime(gapMs);
    count(40_000);
  }
  return vi.mocked(setFlagsFromString).mock.calls.map(([flag]) => Number(flag.split('=')[1]));
}

describe.runIf(process.versions.node.startsWith('20.'))('the interrupt budget', () => {
  it('rises in a server with little traffic', () => {
    expect(budgetsFor([2000, 2000, 2000, 60_000])).toEqual([24_000, 200_000]);
  });

  it('drops after one busy second, and does not rise again', () => {
    expect(budgetsFor([60_000, 500, 60_000, 500])).toEqual([24_000, 200_000, 24_000]);
  });

  it('never rises in a server that starts under load', () => {
    expect(budgetsFor([2000, 100, 60_000])).toEqual([24_000, 24_000]);
  });
});
