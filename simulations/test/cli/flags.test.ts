/** The flags that the command line accepts, and its errors for the others. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Flags } from '../../src/cli/flags.ts';
import { readFlags, simulateCommand } from '../../src/cli/flags.ts';
import { seedOfCommit } from '../../src/cli/flag-values.ts';
import { sourceNow } from '../../src/cli/source.ts';
import { scenarioNamed } from './outcomes.ts';

const scenarios = [
  ...['formation', 'chaos-3', 'chaos-5'].map(scenarioNamed),
  {
    ...scenarioNamed('leader-crash'),
    seconds: 10,
    unsuited: ({ name }: { name: string }) => (name === 'abd' ? 'nobody leads' : undefined),
  },
];

function flags(line: string): Flags {
  const command = simulateCommand(scenarios)
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  return readFlags(command, line.split(' ').filter(Boolean), scenarios);
}

describe('simulate', () => {
  it('runs seed 1 of every scenario, on one process, unless told otherwise', () => {
    expect(flags('')).toEqual({
      chosen: scenarios,
      unsuited: [],
      seed: 1,
      seeds: 1,
      overrides: {},
      jobs: 1,
      repeat: 1,
      reached: false,
    });
  });

  it('skips scenarios that do not apply to the protocol, and gives the reason', () => {
    const { chosen, unsuited } = flags('--scenario leader-crash,formation --protocol abd');
    expect(chosen.map(({ name }) => name)).toEqual(['formation']);
    expect(unsuited).toEqual(['leader-crash does not apply to abd: nobody leads']);
    expect(flags('--scenario leader-crash --protocol raft').unsuited).toEqual([]);
    expect(() => flags('--scenario leader-crash --protocol abd')).toThrow('nobody leads');
  });

  it('parses the flags of a replay command', () => {
    const line =
      '--scenario chaos-3 --seed 7 --seconds 12 --nodes 3 --clients 2 --operations 40 --without 0-2,6 --trace';
    const { chosen, seed, overrides, trace } = flags(line);
    expect(chosen.map(({ name }) => name)).toEqual(['chaos-3']);
    expect(seed).toBe(7);
    expect(overrides).toEqual({ seconds: 12, nodes: 3, clients: 2, operations: 40, without: [0, 1, 2, 6] });
    expect(trace).toBe(true);
  });

  it('takes jobs, a share to repeat, required marks and operations', () => {
    expect(flags('--seeds 100 --jobs 4 --repeat 2.5 --require-marks --require-operations 5000')).toMatchObject({
      seeds: 100,
      jobs: 4,
      repeat: 2.5,
      requireMarks: true,
      requireOperations: 5000,
    });
    expect(flags('--require-counts resets,lost').requireCounts).toEqual(['resets', 'lost']);
  });

  it('accepts --branches only for a single run, and --steer only for several', () => {
    const { overrides } = flags('--scenario chaos-3 --seed 7 --branches 31250:77:timing');
    expect(overrides).toEqual({ branches: [{ atMs: 31_250, seed: 77, part: 'timing' }] });
    expect(flags('--seeds 20 --steer')).toMatchObject({ steer: true, reached: true });
    expect(() => flags('--branches 31250:77:timing')).toThrow(/--branches is for one run/);
    expect(() => flags('--scenario chaos-3 --branches 31250')).toThrow(/MILLISECONDS:SEED:PART/);
    expect(() => flags('--scenario chaos-3 --steer')).toThrow(/--steer is for many runs/);
  });

  it('accepts --rare-marks only with known marks and --require-marks', () => {
    expect(flags('--require-marks --rare-marks busy,log-cut')).toMatchObject({ rareMarks: ['busy', 'log-cut'] });
    expect(() => flags('--require-marks --rare-marks log-cat')).toThrow(/no such mark: log-cat. Did you mean log-cut/);
    expect(() => flags('--rare-marks busy')).toThrow(/--require-marks/);
  });

  it('accepts seeds up to 2^32 - 1', () => {
    expect(flags('--seed 4294967290 --seeds 6')).toMatchObject({ seed: 4294967290, seeds: 6 });
  });

  it('derives the first seed from the commit hash with --seed commit', () => {
    const { seed, seedOf } = flags('--seed commit --seeds 1000');
    expect(seedOf).toBe(sourceNow().commit);
    expect(seed).toBe(seedOfCommit(seedOf ?? ''));
    expect(seedOfCommit('0000000')).toBe(1_000_000);
    expect(seedOfCommit('00f423f')).toBe(1_000_000 + 999_999_000);
    expect(seedOfCommit('1234567')).toBe(seedOfCommit('1234567890abcdef'));
    expect(seedOfCommit('fffffff') + 999).toBeLessThan(2 ** 32);
  });

  it('refuses an output path that is a directory or lies in a missing one', () => {
    const folder = mkdtempSync(join(tmpdir(), 'flags-'));
    try {
      const report = join(folder, 'run.html');
      expect(flags(`--scenario chaos-3 --report ${report}`).report).toBe(report);
      const none = join(folder, 'none');
      const lost = join(none, 'run.log');
      const problem = `There is no directory ${none}: make it first.`;
      expect(() => flags(`--scenario chaos-3 --report ${lost}`)).toThrow(problem);
      expect(() => flags(`--scenario chaos-3 --shiviz ${lost}`)).toThrow(problem);
      expect(() => flags(`--scenario chaos-3 --report ${folder}`)).toThrow('It is a directory: name a file.');
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  it.each([
    ['--scenario chaos-4', /no such scenario. Did you mean chaos-3 or chaos-5\?/],
    ['--scenario leader', /Did you mean leader-crash\?/],
    ['--scenario xyzzy', /no such scenario. "npm run simulate -- --list"/],
    ['--scenario=', /no such scenario. "npm run simulate -- --list" shows all/],
    ['chaos-3', /unexpected "chaos-3": .* "npm run simulate -- --scenario chaos-3"/],
    ['--nodes 2', /whole number from 3 on: a smaller cluster cannot tolerate the loss of a node/],
    ['--seed 4294967290 --seeds 7', /--seed and --seeds lead to 4294967296: seeds end at 4294967295/],
    ['--seed 4294967296', /lead to 4294967296: seeds end/],
    ['--require-operations 0', /whole number from 1 on/],
    ['--seed 0', /whole number from 1 on/],
    ['--seeds many', /whole number from 1 on/],
    ['--jobs 1.5', /whole number from 1 on/],
    ['--repeat 101', /0 to 100/],
    ['--scenario chaos-3 --without 4-2', /numbers and ranges, such as 0-4,6,9-30/],
    ['--scenario chaos-3 --seeds 2 --trace', /--trace is for one run/],
    ['--trace', /--trace is for one run/],
    ['--scenario chaos-3 --seeds 2 --without 1', /--without is for one run/],
    ['--scenario chaos-3 --seeds 2 --report x.html', /--report and --shiviz are for one run/],
    ['--scenario chaos-3 --shrink --shiviz x.log', /--report and --shiviz are for one run/],
    ['--shrink', /--shrink needs one --scenario/],
    ['--scenario chaos-3 --shrink --trace', /--shrink prints no trace/],
    ['--unheard-of', /unknown option/],
  ])('refuses "%s"', (line, problem) => {
    expect(() => flags(line)).toThrow(problem);
  });

  it('shows examples', () => {
    let help = '';
    const command = simulateCommand(scenarios).configureOutput({ writeOut: (text) => (help += text) });
    command.outputHelp();
    expect(help).toContain('npm run simulate -- --scenario chaos-5 --seed 7 --shrink');
  });
});
