/**
 * The flags of `npm run simulate:long`.
 */
import { Command, Option } from 'commander';
import type { Scenario } from '../run/run.ts';
import { positiveInteger, refuseArguments, scenariosOf, wholeSeconds } from './flag-values.ts';
import type { Batch } from './plan.ts';
import { runsOf } from './plan.ts';

/** What a long run does. */
export interface LongRunPlan {
  readonly batches: readonly Batch[];
  /** Whether to branch from runs that reach rare states. */
  readonly steer: boolean;
}

export interface LongRunFlags extends LongRunPlan {
  readonly jobs: number;
  readonly restart: boolean;
  readonly appendNow: boolean;
}

interface Parsed {
  readonly seeds: number;
  readonly firstSeed: number;
  readonly steer?: true;
  readonly scenarios: readonly Scenario[];
  readonly seconds?: number;
  readonly jobs: number;
  readonly restart?: true;
  readonly appendNow?: true;
}

/** Relative to the repository's root; ignored by git. */
export const LONG_RUN_REPORT = 'reports/simulate-long.md';

const NOTES = `
Progress is saved every few seconds, so the same command resumes an interrupted run. A complete run appends a section to
${LONG_RUN_REPORT}. One seed in twenty is run twice to compare the trace hashes.

Examples:
  npm run simulate:long -- --jobs 2                          100,000 seeds, mostly of the chaos scenarios
  npm run simulate:long -- --seeds 2000 --scenarios chaos-5
  npm run simulate:long -- --first-seed 100001 --steer       new seeds, guided by coverage
  npm run simulate:long -- --append-now                      report the results so far
`;

export function longRunCommand(scenarios: readonly Scenario[]): Command {
  const usual = scenarios.filter(({ name }) => isChaos(name) || name.startsWith('aimed-'));
  return new Command('simulate:long')
    .description(`Runs many seeds, resumably, and appends the figures to ${LONG_RUN_REPORT}.`)
    .option('--seeds <n>', 'number of seeds, spread over the scenarios', positiveInteger, 100_000)
    .option('--first-seed <n>', 'first seed of each scenario', positiveInteger, 1)
    .option('--steer', 'branch from runs that reach rare states')
    .addOption(
      new Option('--scenarios <names>', 'comma-separated scenario names')
        .argParser(scenariosOf(scenarios))
        .default(usual, usual.map(({ name }) => name).join(',')),
    )
    .option(
      '--seconds <n>',
      'simulated seconds of load and faults, such as 30 or 2m (default: what the scenario says)',
      wholeSeconds,
    )
    .option('--jobs <n>', 'processes that run seeds at the same time', positiveInteger, 2)
    .option('--restart', 'discard the saved progress')
    .option('--append-now', 'append the results so far to the report, and run nothing')
    .allowExcessArguments()
    .addHelpText('after', NOTES);
}

export function readLongRunFlags(command: Command, argv: readonly string[]): LongRunFlags {
  const parsed = command.parse(argv, { from: 'user' }).opts<Parsed>();
  refuseArguments(command, '--scenarios');
  const { scenarios, seeds, firstSeed, seconds } = parsed;
  const refuse = (problem: string): never => command.error(`error: ${problem}`);
  if (parsed.restart === true && parsed.appendNow === true) refuse('--restart would leave --append-now nothing');
  return {
    batches: spread(scenarios, firstSeed, seeds, seconds),
    steer: parsed.steer === true,
    jobs: parsed.jobs,
    restart: parsed.restart === true,
    appendNow: parsed.appendNow === true,
  };
}

/**
 * A chaos scenario gets this many times the seeds of another. Its runs take about a tenth as long as those under heavy
 * load, and find bugs mainly by their number.
 */
const CHAOS_SHARE = 20;

/**
 * Divides the seeds among the scenarios, each starting at `firstSeed`. The first scenarios get the remainder. A
 * scenario without seeds keeps its batch, because a command that omits it would divide the seeds differently.
 */
function spread(
  scenarios: readonly Scenario[],
  firstSeed: number,
  seeds: number,
  seconds: number | undefined,
): Batch[] {
  const shareOf = ({ name }: Scenario): number => (isChaos(name) ? CHAOS_SHARE : 1);
  const shares = scenarios.reduce((sum, scenario) => sum + shareOf(scenario), 0);
  let taken = 0;
  const upToHere = (): number => Math.ceil((seeds * taken) / shares);
  return scenarios.map((scenario) => {
    const before = upToHere();
    taken += shareOf(scenario);
    const options = { seconds: seconds ?? scenario.seconds };
    return { scenario: scenario.name, firstSeed, seeds: upToHere() - before, options };
  });
}

function isChaos(name: string): boolean {
  return name.startsWith('chaos-');
}

/** The command that starts or resumes this long run. */
export function longRunText({ batches, steer }: LongRunPlan, scenarios: readonly Scenario[]): string {
  const flags = [`--seeds ${runsOf(batches)}`, `--scenarios ${batches.map((batch) => batch.scenario).join(',')}`];
  const [batch] = batches;
  if (batch !== undefined && batch.firstSeed !== 1) flags.push(`--first-seed ${batch.firstSeed}`);
  const usualSeconds = new Map(scenarios.map(({ name, seconds }) => [name, seconds]));
  const overridden = batches.find(({ scenario, options }) => options.seconds !== usualSeconds.get(scenario));
  if (overridden !== undefined) flags.push(`--seconds ${overridden.options.seconds}`);
  if (steer) flags.push('--steer');
  return `npm run simulate:long -- ${flags.join(' ')}`;
}
