/**
 * Runs one stage of `npm run simulate:coverage`: its seeds, and then further seeds until the runs have reached what the
 * stage requires. Any change to the order of events changes what a seed reaches, so no requirement may depend on the
 * first seeds alone.
 */
import type { Scenario } from '../run/run.ts';
import type { Stage } from './coverage-plan.ts';
import { missingIn } from './coverage-plan.ts';
import { count, duration, several } from './figures.ts';
import { plannedTasks } from './plan.ts';
import { RunLog } from './run-log.ts';
import { runTasks } from './run-tasks.ts';
import type { Surroundings } from './simulate.ts';
import { totalOf } from './tally.ts';

/** Further seeds run in whole rounds, so that the same seeds run whichever process is faster. */
const RUNS_PER_ROUND_MIN = 2;
const RUNS_MAX = 600;

/** Returns whether every run passed and every requirement is met. */
export async function runStage(stage: Stage, known: readonly Scenario[], surroundings: Surroundings): Promise<boolean> {
  const { lanes, interrupted, output, commit } = surroundings;
  const { firstSeed = 1, seeds, overrides = {}, operationsMin = 0 } = stage;
  const scenarios = stage.scenarios.map((name) => scenarioNamed(name, known));
  const log = new RunLog({ scenarios, commit, wanted: scenarios.length * seeds, output });
  const { tally } = log;
  let nextSeed = firstSeed;
  const runSeeds = async (seeds: number, repeatPercent: number): Promise<void> => {
    const batches = scenarios.map(({ name, seconds }) => ({
      scenario: name,
      firstSeed: nextSeed,
      seeds,
      options: { seconds, ...overrides },
    }));
    nextSeed += seeds;
    const tasks = plannedTasks(batches, { repeatPercent, detailed: false });
    await runTasks(tasks, lanes, interrupted, (task, outcome) => log.add(task, outcome));
  };
  const mayGoOn = (): boolean => {
    const { runs, passed } = totalOf(tally);
    return passed === runs && runs < RUNS_MAX && !interrupted.aborted;
  };

  await runSeeds(seeds, stage.repeatPercent ?? 1);
  const { operations } = totalOf(tally);
  const seedsPerRound = Math.ceil(RUNS_PER_ROUND_MIN / scenarios.length);
  while (missingIn(tally, stage).length > 0 && mayGoOn()) await runSeeds(seedsPerRound, 0);
  output.progress.end();

  const { runs, passed } = totalOf(tally);
  const name = [
    ...stage.scenarios,
    ...Object.entries(overrides).map(([key, value]) => `${key} ${JSON.stringify(value)}`),
  ].join(', ');
  const figures = `${count(passed)} of ${several(runs, 'run')} passed, ${duration(log.elapsedMs)}`;
  output.print([`${name}; seeds ${firstSeed} to ${nextSeed - 1}: ${figures}`]);
  if (interrupted.aborted) return false;
  const problems = missingIn(tally, stage).map((what) => `never reached: ${what}`);
  if (operations < operationsMin)
    problems.push(`${several(operations, 'operation')} checked, ${count(operationsMin)} required`);
  output.print(problems.map((problem) => `FAILED: ${problem}`));
  return passed === runs && problems.length === 0;
}

function scenarioNamed(name: string, scenarios: readonly Scenario[]): Scenario {
  const found = scenarios.find((scenario) => scenario.name === name);
  if (found === undefined) throw new Error(`there is no scenario ${name}`);
  return found;
}
