/**
 * The process that performs a search's trials: one trial in, one outcome out. An exception ends the process, and the
 * search reports that as the trial's failure.
 */
import type { Outcome } from '../cli/task.ts';
import { emptyOutcome, performTask } from '../cli/task.ts';
import { forbids, litmusLevels, litmusTests, surprises } from '../lab/levels/litmus.ts';
import type { Story } from '../run/crash-points.ts';
import { crashPointsOf, crashScenario, distinctPoints } from '../run/crash-points.ts';
import { scenarios } from '../scenarios/index.ts';
import { RandomStream } from '../world/random-stream.ts';
import { mutantComplaints } from './mutants.ts';
import { stories } from './stories.ts';
import type { CrashTrial, ScenarioTrial, Trial } from './trial.ts';
import { CRASHES, taskOf } from './trial.ts';

interface Crash {
  readonly point: number;
  /** Whether the write in flight is persisted. */
  readonly keeps: boolean;
}

/** The crashes of each story's latest seed. Listing them costs a run. */
const listed = new Map<Story, { readonly seed: number; readonly crashes: readonly Crash[] }>();

async function perform(trial: Trial): Promise<Outcome> {
  switch (trial.kind) {
    case 'scenario':
      return simulate(trial);
    case 'crash':
      return crash(trial);
    case 'litmus':
      return { ...emptyOutcome, complaints: forbiddenAnomalies(trial.seed) };
    case 'mutant':
      return { ...emptyOutcome, complaints: await mutantComplaints(trial) };
  }
}

function simulate(trial: ScenarioTrial): Outcome {
  const scenario = scenarios.find(({ name }) => name === trial.name);
  if (scenario === undefined) throw new Error(`there is no scenario ${trial.name}`);
  return performTask(scenario, taskOf(trial, scenario.seconds, trial.protocol));
}

function crash(trial: CrashTrial): Outcome {
  const story = stories.get(trial.name);
  if (story === undefined) throw new Error(`there is no story ${trial.name}`);
  const crashes = crashesOf(story, trial.seed);
  const chosen = crashes[trial.crash];
  if (chosen === undefined) throw new Error(`the story has only ${crashes.length} crashes with this seed`);
  const scenario = crashScenario(story, chosen.point, chosen.keeps);
  const outcome = performTask(scenario, taskOf(trial, scenario.seconds));
  const isReached = outcome.counts['crash points reached'] === 1;
  const problems = isReached ? outcome.complaints : ['not reached', ...outcome.complaints];
  const complaints = problems.map((problem) => `point ${chosen.point}, write kept: ${chosen.keeps}: ${problem}`);
  return { ...outcome, complaints, counts: { [CRASHES]: crashes.length } };
}

/** Shuffled, so that a short search samples the whole story. */
function crashesOf(story: Story, seed: number): readonly Crash[] {
  const known = listed.get(story);
  if (known?.seed === seed) return known.crashes;
  const inOrder = distinctPoints(crashPointsOf(seed, story)).flatMap(({ number, writing }) =>
    (writing ? [true, false] : [true]).map((keeps) => ({ point: number, keeps })),
  );
  const crashes = new RandomStream(seed, 'order of crashes').shuffle(inOrder);
  listed.set(story, { seed, crashes });
  return crashes;
}

function forbiddenAnomalies(seed: number): string[] {
  return litmusTests.flatMap((test) =>
    litmusLevels
      .filter((level) => forbids(level, test) && surprises(test, level, seed, 1).length > 0)
      .map((level) => `${test.name} was seen at ${level}`),
  );
}

process.on('message', (trial: Trial) => void perform(trial).then((outcome) => process.send?.(outcome)));

// Ctrl-C reaches every process of the terminal. The search decides what happens.
process.on('SIGINT', () => undefined);

process.send?.('ready');
