/**
 * The flags of `npm run simulate`.
 */
import { Command, Option } from 'commander';
import { protocols } from '@kvorum/server/core';
import type { RunOptions, Scenario } from '../run/run.ts';
import { invocation } from './bundled.ts';
import type { PictureFiles } from './pictures.ts';
import type { FirstSeed } from './flag-values.ts';
import {
  branchList,
  firstSeed,
  markNames,
  nodeCount,
  numberRanges,
  outputFile,
  percentage,
  positiveInteger,
  protocolName,
  refuseArguments,
  scenariosOf,
  wholeSeconds,
} from './flag-values.ts';

/** The flags that need no further reading. */
interface Settings extends PictureFiles {
  readonly list?: boolean;
  /** The playground's link, which replaces the scenarios. */
  readonly link?: string;
  readonly seeds: number;
  /** `reached` reports the runs' coverage, and `steer` also guides the search by it. */
  readonly reached?: boolean;
  readonly steer?: boolean;
  readonly trace?: boolean;
  readonly shrink?: boolean;
  readonly jobs: number;
  /** The percentage of the runs that are repeated. */
  readonly repeat: number;
  readonly requireMarks?: boolean;
  /** The marks that are exempt from `requireMarks`. */
  readonly rareMarks?: readonly string[];
  /** The minimum number of checked operations over all runs. */
  readonly requireOperations?: number;
  /** Events that some run must have counted. */
  readonly requireCounts?: readonly string[];
}

export interface Flags extends Settings {
  readonly chosen: readonly Scenario[];
  /** A sentence for each scenario that is skipped because it does not apply to the protocol. */
  readonly unsuited: readonly string[];
  readonly seed: number;
  /** The commit from which the first seed was derived. Undefined if the seed was given as a number. */
  readonly seedOf: string | undefined;
  /** Overrides the scenarios' options. */
  readonly overrides: Partial<Omit<RunOptions, 'seed'>>;
}

interface Parsed extends Settings, Partial<Omit<RunOptions, 'seed'>> {
  readonly scenario?: Scenario[];
  readonly seed: FirstSeed;
}

/** Random streams take seeds of 32 bits, so larger seeds would repeat runs. */
const SEED_MAX = 2 ** 32 - 1;

const SIMULATE = invocation('simulate');
const EXAMPLES = `
Examples:
  ${SIMULATE} --list
  ${SIMULATE} --scenario leader-crash --seed 7 --seeds 100
  ${SIMULATE} --scenario chaos-3,aimed-3 --seeds 50
  ${SIMULATE} --seed commit --seeds 20           new seeds, derived from the commit
  ${SIMULATE} --scenario chaos-5 --seeds 2000 --steer
  ${SIMULATE} --seeds 1000 --jobs 4              every scenario, a thousand seeds each, on four cores
  ${SIMULATE} --scenario chaos-5 --seed 7 --trace
  ${SIMULATE} --scenario chaos-5 --seed 7 --report run.html
  ${SIMULATE} --scenario chaos-5 --seed 7 --shrink
  ${SIMULATE} --scenario chaos-5 --seed 7 --seconds 12 --nodes 3 --without 0-4,6,9-30 --trace
  ${SIMULATE} --link 'http://127.0.0.1:8080/#run=...' --report run.html

The exit status is 0 if every run passed, 1 if one failed or a flag is invalid, 130 after Ctrl-C or
when the output pipe is closed.
`;

export function simulateCommand(scenarios: readonly Scenario[]): Command {
  return new Command('simulate')
    .configureHelp({ commandUsage: () => `${SIMULATE} [options]` })
    .description('Runs the production node and client on simulated time, network and disks, and checks every history.')
    .option('--list', 'list the scenarios')
    .option(
      '--scenario <names>',
      'comma-separated scenarios to run (default: all but the on-demand ones)',
      scenariosOf(scenarios),
    )
    .addOption(
      new Option('--seed <n>', 'the first seed; "commit" derives it from the current commit')
        .argParser(firstSeed)
        .default({ seed: 1 }, '1'),
    )
    .option('--seeds <n>', 'number of consecutive seeds to run', positiveInteger, 1)
    .option(
      '--seconds <n>',
      'simulated seconds of load and faults, such as 30 or 2m (default: set by the scenario)',
      wholeSeconds,
    )
    .option('--nodes <n>', 'number of nodes (default: set by the scenario)', nodeCount)
    .option('--protocol <name>', 'replication protocol of the data groups (default: set by the scenario)', protocolName)
    .option('--clients <n>', 'maximum number of clients', positiveInteger)
    .option('--operations <n>', 'maximum number of client operations', positiveInteger)
    .option('--without <numbers>', 'leave out the faults with these numbers, such as 0-4,6,9-30', numberRanges)
    .option(
      '--branches <list>',
      'diverge from the run of the seed at these points, such as 31250:77:timing',
      branchList,
    )
    .option('--reached', 'report coverage: rare branches, and combinations of replica state and received message')
    .option('--steer', 'coverage-guided search: keep the runs that reach rare states, and branch from them')
    .option('--trace', 'print the last lines of the trace of one run')
    .option('--shrink', 'minimize the first failing run while preserving its failure')
    .option('--jobs <n>', 'number of worker processes', positiveInteger, 1)
    .option(
      '--repeat <percent>',
      'repeat this percentage of the runs of each scenario, at least one, and compare trace hashes',
      percentage,
      1,
    )
    .option('--require-marks', 'fail if a coverage mark was never hit')
    .option('--rare-marks <names>', 'coverage marks to exempt from --require-marks', markNames)
    .option('--require-operations <n>', 'fail if fewer operations were checked across all runs', positiveInteger)
    .option('--require-counts <names>', 'fail if no run counted one of these comma-separated events', (names) =>
      names.split(','),
    )
    .option('--report <file>', 'write an HTML report of one run', outputFile)
    .option('--shiviz <file>', 'write a log of one run for ShiViz', outputFile)
    .option(
      '--link <url>',
      'replay a link of the playground with all checkers; takes only --trace, --report and --shiviz',
    )
    .allowExcessArguments()
    .addHelpText('after', EXAMPLES);
}

/**
 * Parses the flags. If they contradict each other, it ends the program, or throws if the command has `exitOverride`.
 */
export function readFlags(command: Command, argv: readonly string[], scenarios: readonly Scenario[]): Flags {
  const parsed = command.parse(argv, { from: 'user' }).opts<Parsed>();
  refuseArguments(command);
  const problem = parsed.link === undefined ? contradiction(parsed) : besideLink(command);
  if (problem !== undefined) command.error(`error: ${problem}`);
  const { scenario: given, seed, seconds, nodes, protocol, clients, operations, without, branches, ...rest } = parsed;
  const named = given ?? scenarios.filter(({ onDemand }) => onDemand !== true);
  const whyNot = (scenario: Scenario): string | undefined => {
    const chosen = protocols.get(protocol ?? '');
    return chosen && scenario.unsuited?.(chosen);
  };
  const chosen = named.filter((scenario) => whyNot(scenario) === undefined);
  const unsuited = named
    .filter((scenario) => !chosen.includes(scenario))
    .map((scenario) => `${scenario.name} does not apply to ${protocol}: ${whyNot(scenario)}`);
  if (chosen.length === 0) command.error(`error: ${unsuited.join('; ')}`);
  const options = Object.entries({ seconds, nodes, protocol, clients, operations, without, branches });
  const overrides = Object.fromEntries(options.filter(([, value]) => value !== undefined));
  const reached = rest.reached === true || rest.steer === true;
  return { ...rest, chosen, unsuited, seed: seed.seed, seedOf: seed.commit, overrides, reached };
}

function besideLink(command: Command): string | undefined {
  const other = command.options.find((option) => {
    const name = option.attributeName();
    return command.getOptionValueSource(name) === 'cli' && !['link', 'trace', 'report', 'shiviz'].includes(name);
  });
  return other && `the link holds the whole run: leave out ${other.long}`;
}

/** Describes an invalid combination of flags. Returns undefined if there is none. */
function contradiction({
  scenario: named,
  seed: first,
  seeds,
  without,
  trace,
  shrink,
  ...rest
}: Parsed): string | undefined {
  const pictures = (rest.report ?? rest.shiviz) !== undefined;
  const lastSeed = first.seed + seeds - 1;
  if (lastSeed > SEED_MAX) return `--seed and --seeds lead to ${lastSeed}: seeds end at ${SEED_MAX}`;
  if (shrink === true && named?.length !== 1) return '--shrink needs one --scenario';
  const single = named?.length === 1 && seeds === 1;
  if (trace === true && !single) return '--trace is for one run: name a --scenario, and leave out --seeds';
  if (rest.branches !== undefined && !single) return '--branches is for one run: another seed is another run';
  if (rest.steer === true && (shrink === true || single))
    return '--steer is for many runs: leave out --shrink, and give --seeds';
  if (without !== undefined && !single) return '--without is for one run: another seed has other faults';
  if (pictures && (!single || shrink === true)) {
    return '--report and --shiviz are for one run: name a --scenario, and leave out --seeds and --shrink';
  }
  if (rest.rareMarks !== undefined && rest.requireMarks !== true)
    return '--rare-marks is for runs with --require-marks';
  if (trace === true && shrink === true) return '--shrink prints no trace: replay what it leaves';
  return undefined;
}
