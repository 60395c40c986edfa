import { setFlagsFromString } from 'node:v8';
import { expect, it, vi } from 'vitest';
import { paceOptimizer } from '../../src/adapters/process/v8-flags.ts';

vi.mock('node:v8');

it.runIf(process.versions.node.startsWith('20.'))(
  'lowers the interrupt budget with the traffic, down to a floor',
  () => {
    const budgets = () => vi.mocked(setFlagsFromString).mock.calls.map(([flag]) => Number(flag.split('=')[1]));
    const count = paceOptimizer();
    count(1000);
    expect(budgets()).toEqual([67_584]);
    for (let mebibytes = 0; mebibytes < 100; mebibytes += 1) count(1024 * 1024);
    expect(budgets()).toEqual([...new Set(budgets())].sort((a, b) => b - a));
    expect(budgets().at(-1)).toBe(24_000);
  },
);
