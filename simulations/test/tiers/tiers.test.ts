import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { inTurn } from '@kvorum/test-support/sample';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { isCompleteRun, tierOfRun } from '@kvorum/test-support/tier';
import CpuBudget, { REFERENCE_MS } from './cpu-budget.ts';
import { restingTests } from './resting-tests.ts';

afterEach(() => void vi.unstubAllEnvs());

it('takes the tier of a run from TIER', () => {
  expect(['quick', 'ci', 'release', ''].map(tierOfRun)).toEqual(['quick', 'ci', 'release', 'release']);
  expect(() => tierOfRun('all')).toThrow('TIER takes quick, ci or release, not "all"');
});

it('takes complete lists only if COMPLETE is 1', () => {
  expect(['1', '0', ''].map(isCompleteRun)).toEqual([true, false, false]);
  expect(() => isCompleteRun('yes')).toThrow('COMPLETE takes 1 or 0, not "yes"');
});

it('gives each case a turn, and leaves no turn empty', () => {
  const turnsOf = (cases: string, stride: number) => [0, 1, 2].map((turn) => inTurn([...cases], stride, turn).join(''));
  vi.stubEnv('COMPLETE', '0');
  expect(turnsOf('abcd', 3)).toEqual(['ad', 'b', 'c']);
  expect(turnsOf('ab', 3)).toEqual(['a', 'b', 'a']);
  vi.stubEnv('COMPLETE', '1');
  expect(turnsOf('ab', 3)).toEqual(['ab', 'ab', 'ab']);
});

it.runIf(spawnSync('git', ['--version']).status === 0)(
  "leaves out the lab's tests only if git shows no recent change to its code",
  () => {
    const cwd = temporaryDirectory();
    const git = (...args: string[]) => execFileSync('git', args, { cwd, stdio: 'ignore' });
    const settings = ['user.name=a', 'user.email=a@example.com', 'commit.gpgsign=false'].flatMap((each) => [
      '-c',
      each,
    ]);
    const commit = () => git(...settings, 'commit', '--allow-empty', '-m', 'a');
    git('init');
    commit();
    expect(restingTests(cwd)).toEqual([]);
    for (let count = 0; count < 20; count += 1) commit();
    writeFileSync(`${cwd}/other.txt`, '');
    expect(restingTests(cwd)).toContain('simulations/*/lab/**');
    mkdirSync(`${cwd}/simulations/src/lab`, { recursive: true });
    writeFileSync(`${cwd}/simulations/src/lab/main.ts`, '');
    expect(restingTests(cwd)).toEqual([]);
    git('add', '.');
    commit();
    expect(restingTests(cwd)).toEqual([]);
  },
);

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
