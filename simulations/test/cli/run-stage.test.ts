import { expect, it } from 'vitest';
import type { Stage } from '../../src/cli/coverage-plan.ts';
import { runStage } from '../../src/cli/run-stage.ts';
import type { Outcome, Task } from '../../src/cli/task.ts';
import { KeptOutput, outcomeOf, scenarioNamed } from './outcomes.ts';

const stage: Stage = { scenarios: ['chaos-3'], seeds: 4, allMarksBut: [] };
const hitBy = (lucky: number) => (seed: number) => ({ marks: { rare: Number(seed === lucky) } });

async function staged(changes: Partial<Stage>, outcome: (seed: number) => Partial<Outcome>) {
  const output = new KeptOutput();
  let runs = 0;
  const lane = ({ options }: Task): Promise<Outcome> => {
    runs += 1;
    return Promise.resolve(outcomeOf(outcome(options.seed)));
  };
  const surroundings = { lanes: [lane, lane], interrupted: new AbortController().signal, output, commit: 'abc1234' };
  const passed = await runStage({ ...stage, ...changes }, [scenarioNamed('chaos-3')], surroundings);
  return { passed, runs, failures: output.lines.filter((line) => line.startsWith('FAILED')) };
}

it('runs all its seeds, and no more once every mark is reached', async () => {
  expect(await staged({}, hitBy(1))).toEqual({ passed: true, runs: 4, failures: [] });
});

it('runs further seeds in whole rounds until every mark is hit', async () => {
  expect(await staged({}, hitBy(9))).toEqual({ passed: true, runs: 10, failures: [] });
});

it('fails at its seed limit and names the mark that was never hit', async () => {
  expect(await staged({}, hitBy(601))).toEqual({ passed: false, runs: 600, failures: ['FAILED: never reached: rare'] });
});

it.each(['marks', 'counts', 'faults'])('runs further seeds until the required %s occur', async (kind) => {
  const outcome = (seed: number) => ({ marks: {}, [kind]: { rare: Number(seed === 9) } });
  expect(await staged({ allMarksBut: ['rare'], [kind]: ['rare'] }, outcome)).toMatchObject({ passed: true, runs: 10 });
});

it('fails if one of the additional seeds fails', async () => {
  const outcome = (seed: number) => ({ ...hitBy(6)(seed), complaints: seed === 5 ? ['lost'] : [] });
  expect(await staged({}, outcome)).toMatchObject({ passed: false, failures: [expect.stringContaining('seed 5')] });
});

it('does not make up for too few operations with further seeds', async () => {
  expect(await staged({ operationsMin: 4001 }, hitBy(9))).toMatchObject({
    passed: false,
    failures: ['FAILED: 4,000 operations checked, 4,001 required'],
  });
});
