/** A search and its replay, on trials that are made up. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { INTERRUPTED } from '../../src/cli/console.ts';
import type { Outcome } from '../../src/cli/task.ts';
import { keptIds, readFind } from '../../src/search/finds.ts';
import { searchCommand } from '../../src/search/flags.ts';
import { replay } from '../../src/search/replay.ts';
import { Search } from '../../src/search/search.ts';
import { subjectNamed } from '../../src/search/subjects.ts';
import type { Trial } from '../../src/search/trial.ts';
import { CRASHES, idOf } from '../../src/search/trial.ts';
import { KeptOutput, outcomeOf, scenarioNamed } from '../cli/outcomes.ts';

const scenarios = [
  { ...scenarioNamed('chaos-3'), mixed: true },
  scenarioNamed('formation'),
  { ...scenarioNamed('huge'), onDemand: true },
  { ...scenarioNamed('registers'), protocol: 'abd' },
];
const catalogue = { scenarios, mutants: ['no-sync'] };

type Perform = (trial: Trial) => Partial<Outcome>;

/** Surroundings whose one lane is stopped in the middle of the trial after `trialsMax`. */
function rig(perform: Perform, { trialsMax = Infinity, isInterrupted = false, folder = temporaryDirectory() } = {}) {
  const stop = new AbortController();
  const trials: Trial[] = [];
  const lane = async (trial: Trial) => {
    if (trials.length === trialsMax) return stop.abort();
    trials.push(trial);
    return outcomeOf(perform(trial));
  };
  const interrupted = isInterrupted ? stop.signal : new AbortController().signal;
  const output = new KeptOutput();
  return { trials, lanes: [lane], stopped: stop.signal, interrupted, output, scenarios, commit: 'abc1234', folder };
}

async function searched(names: string[], perform: Perform, options, nowMs?: () => number) {
  const surroundings = rig(perform, options);
  const subjects = names.map((name) => subjectNamed(name, catalogue, 100));
  return { ...surroundings, status: await new Search(subjects, surroundings, nowMs).run() };
}

const failsAt =
  (...seeds: number[]): Perform =>
  ({ seed }) => ({ complaints: seeds.includes(seed) ? ['a write was lost'] : [] });

describe('a search', () => {
  it('passes if no trial fails, and names the trial that it stopped', async () => {
    const { status, output, folder } = await searched(['chaos'], failsAt(), { trialsMax: 3 });
    expect([status, keptIds(folder)]).toEqual([0, []]);
    expect(output.text).toMatch(/stopped chaos-3\.103 after .*\n3 trials, 0 failed$/);
  });

  it.each([
    { isInterrupted: false, expected: 1 },
    { isInterrupted: true, expected: INTERRUPTED },
  ])('goes on after a failure, keeps each, and exits with $expected', async ({ isInterrupted, expected }) => {
    const { status, folder } = await searched(['chaos'], failsAt(101, 103), { trialsMax: 5, isInterrupted });
    expect([status, keptIds(folder)]).toEqual([expected, ['chaos-3.101', 'chaos-3.103']]);
    expect(readFind(folder, 'chaos-3.101')).toMatchObject({
      commit: 'abc1234',
      complaints: ['a write was lost'],
      replay: 'npm run simulate -- --scenario chaos-3 --seed 101 --trace',
    });
  });

  it('keeps ten failures of one kind, and still keeps a failure of another kind', async () => {
    const perform: Perform = ({ seed }) => ({ complaints: [seed === 119 ? 'stale read' : `write ${seed} was lost`] });
    const { output, folder } = await searched(['chaos'], perform, { trialsMax: 20 });
    expect(keptIds(folder).slice(9)).toEqual(['chaos-3.109', 'chaos-3.119']);
    expect(output.text).toContain('20 trials, 20 failed');
  });

  it('repeats one run in twenty to check determinism', async () => {
    const { trials } = await searched(['chaos'], failsAt(), { trialsMax: 40 });
    expect(trials.filter(({ repeat }) => repeat).map(idOf)).toEqual(['chaos-3.119', 'chaos-3.139']);
  });

  it('gives its subjects equal shares of the time', async () => {
    let nowMs = 0;
    const perform: Perform = ({ name }) => {
      nowMs += name === 'formation' ? 1 : 5;
      return {};
    };
    const { trials } = await searched(['chaos', 'scripted'], perform, { trialsMax: 24 }, () => nowMs);
    expect(trials.filter(({ name }) => name === 'chaos-3')).toHaveLength(4);
    expect(trials.filter(({ name }) => name === 'formation')).toHaveLength(20);
  });

  it.each([
    ['lab', 'npm run simulate -- --scenario registers --seed 100 --trace'],
    ['lab', 'npm run simulate -- --scenario chaos-3 --seed 101 --protocol raft --trace'],
    ['lab', 'npm run search -- --replay litmus.103'],
    ['crash-points', 'npm run search -- --replay crash-in-move.100.0'],
    ['mutants', 'npm run mutants -- no-sync --first-seed 100 --budget 240'],
    ['huge', 'npm run simulate -- --scenario huge --seed 100 --trace'],
  ])('of %s saves the command "%s"', async (name, command) => {
    const { folder } = await searched([name], () => ({ complaints: ['wrong'] }), { trialsMax: 4 });
    expect(keptIds(folder).map((id) => readFind(folder, id)?.replay)).toContain(command);
  });

  it('tries every crash of a seed, and skips a seed with which the story itself fails', async () => {
    const perform: Perform = ({ seed }) => (seed === 101 ? { complaints: ['died'] } : { counts: { [CRASHES]: 2 } });
    const { trials } = await searched(['crash-points'], perform, { trialsMax: 40 });
    const ids = trials.filter(({ name }) => name === 'crash-in-move').map(idOf);
    expect(ids.slice(0, 5)).toEqual(['100.0', '100.1', '101.0', '102.0', '102.1'].map((id) => `crash-in-move.${id}`));
  });
});

describe('a replay', () => {
  it('tells which finds still fail, and deletes none', async () => {
    const { folder } = await searched(['chaos'], failsAt(101, 103), { trialsMax: 5 });
    const halfMended = rig(failsAt(103), { folder });
    expect(await replay([], halfMended)).toBe(1);
    expect(halfMended.output.text).toMatch(/^passed chaos-3\.101\nFAILED chaos-3\.103\n.*1 of 2 finds passed/s);
    expect(await replay(['chaos-3.101'], rig(failsAt(103), { folder }))).toBe(0);
    expect(keptIds(folder)).toHaveLength(2);
  });

  it('reports a missing or damaged find, and replays the others', async () => {
    const { folder } = await searched(['chaos'], failsAt(101), { trialsMax: 2 });
    writeFileSync(join(folder, 'torn.json'), '{"tri');
    const surroundings = rig(failsAt(), { folder });
    expect(await replay(['torn', 'absent', 'chaos-3.101'], surroundings)).toBe(1);
    expect(surroundings.output.warnings.join()).toMatch(/torn .* is damaged.*there is no find absent/);
    expect(surroundings.output.text).toContain('passed chaos-3.101');
  });
});

it.each([
  ['--only mutant', /Did you mean mutants/],
  ['--minutes 0', /above 0/],
  ['--minutes soon', /above 0/],
  ['--first-seed 5000000000', /up to 4000000000/],
  ['--replay --minutes 5', /cannot be used with/],
  ['chaos', /too many arguments/],
])('the command refuses "%s"', (line, problem) => {
  const command = searchCommand(scenarios)
    .exitOverride()
    .configureOutput({ writeErr: () => undefined });
  expect(() => command.parse(line.split(' '), { from: 'user' })).toThrow(problem);
});
