import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { isCompleteRun, tierOfRun } from '@kvorum/test-support/tier';
import CpuBudget, { REFERENCE_MS } from './cpu-budget.ts';

afterEach(() => void vi.unstubAllEnvs());

it('takes the tier of a run from TIER', () => {
  expect(['quick', 'ci', 'release', ''].map(tierOfRun)).toEqual(['quick', 'ci', 'release', 'release']);
  expect(() => tierOfRun('all')).toThrow('TIER takes quick, ci or release, not "all"');
});

it('takes complete lists only if COMPLETE is 1', () => {
  expect(['1', '0', ''].map(isCompleteRun)).toEqual([true, false, false]);
  expect(() => isCompleteRun('yes')).toThrow('COMPLETE takes 1 or 0, not "yes"');
});

it.each([
  { cpuMs: 9000, slowness: 1, ci: 'true', isNamed: false, exitCode: undefined },
  { cpuMs: 13_000, slowness: 1, ci: 'true', isNamed: true, exitCode: 1 },
  { cpuMs: 13_000, slowness: 1, ci: '', isNamed: true, exitCode: undefined },
  { cpuMs: 40_000, slowness: 5, ci: 'true', isNamed: false, exitCode: undefined },
  { cpuMs: 7000, slowness: 0.5, ci: 'true', isNamed: true, exitCode: 1 },
])(
  'the CPU budget scales with machine speed: $cpuMs ms at slowness $slowness, CI=$ci',
  ({ cpuMs, slowness, ci, ...expected }) => {
    vi.stubEnv('CI', ci);
    const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
    onTestFinished(() => {
      write.mockRestore();
      process.exitCode = undefined;
    });
    const module = { relativeModuleId: 'a.test.ts', project: { name: 'unit' }, meta: () => ({ cpuMs }) };
    new CpuBudget(() => slowness * REFERENCE_MS).onTestRunEnd([module]);
    const isNamed = write.mock.calls.join().includes('OVER BUDGET a.test.ts');
    expect({ isNamed, exitCode: process.exitCode }).toEqual(expected);
  },
);
