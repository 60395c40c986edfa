/**
 * `npm run mutants`, which docs/testing/simulation.md introduces.
 *
 * A mutant is checked by one or more methods:
 * - Simulation (bugs/): a run must fail with the mutant and pass without it.
 * - Named test (bugs/): the test that the mutant names must fail with the mutant and pass without it.
 * - Known-bad input (bugs/checkers.js): the weakened checker must accept an input of ../checkers/known-bad.ts. A
 *   survivor means that an input is missing.
 * - Exhaustive search (../exhaustive/bugs.js): the search must find a violation. A mutant that needs more than 15
 *   actions runs only by name, with `npm run simulate:exhaustive -- --bugs NAME`.
 *
 * A simulation starts at the seed that found.json gives as a hint, then tries short runs, and then full ones. Hints go
 * stale when messages or timers change. New hints are saved in .mutants/found.json; copy them into the committed file
 * if searches become slow. A hint without a `brief` run marks a long search, which runs only by name or with `--all`.
 * So does the simulation of a mutant that has a named test. sample.js describes the release check's `--sample`.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { searchedBugs } from '../exhaustive/bugs.js';
import { checkerMutants } from './bugs/checkers.js';
import { bugs } from './bugs/index.js';
import { byExhaustiveSearch } from './by-exhaustive-search.js';
import { byKnownBad } from './by-known-bad.js';
import { bySimulation } from './by-simulation.js';
import { byTest } from './by-test.js';
import { renamesOf, whyStale } from './check.js';
import { summary, writeReport } from './report.js';
import { failuresOf, hasTurn, SAMPLE_BUDGET_SECONDS, turnOfCommit, TURNS } from './sample.js';

const BUDGET_SECONDS = 120;

/** Each `run(mutants, options, report)` reports one result for every mutant. */
const methods = [
  {
    method: 'simulation',
    mutants: bugs.filter(({ scenario, test }) => scenario || !test),
    run: bySimulation,
    isSampled: true,
  },
  { method: 'named test', mutants: bugs.filter(({ test }) => test), run: byTest, isSampled: true },
  { method: 'known-bad input', mutants: checkerMutants, run: byKnownBad },
  { method: 'exhaustive search', mutants: searchedBugs, run: byExhaustiveSearch, isSampled: true },
];

const command = new Command('mutants')
  .description('Applies each mutant to the compiled code and searches for a run that catches it.')
  .argument('[names...]', 'mutants to run (default: all that need no long search)')
  .option('--check', 'only verify that the mutants apply to the code')
  .option('--all', 'include the mutants that need a long search')
  .addOption(
    new Option('--sample [turn]', `try one mutant in ${TURNS}; the turn defaults to that of the commit`)
      .argParser(positive)
      .conflicts('all'),
  )
  .option(
    '--budget <seconds>',
    `CPU time of each mutant's search (default: ${BUDGET_SECONDS}, or ${SAMPLE_BUDGET_SECONDS} in a sample)`,
    positive,
  )
  .option('--first-seed <n>', 'where to search if the hint fails', positive, 1)
  .option('--jobs <n>', 'concurrent searches', positive, 2)
  .parse();
const names = command.args;
const options = { ...command.opts(), ...(names.length > 0 && { all: true }) };
options.budget ??= options.sample === undefined ? BUDGET_SECONDS : SAMPLE_BUDGET_SECONDS;
if (options.sample === true) options.sample = turnOfCommit() ?? command.error('there is no commit: name a turn');
if (options.sample > TURNS) command.error(`--sample takes a turn from 1 to ${TURNS}`);
if (options.sample !== undefined && names.length > 0) command.error('--sample chooses the mutants: name none');

const unknown = names.filter((name) => !methods.some(({ mutants }) => mutants.some((mutant) => mutant.name === name)));
if (unknown.length > 0) command.error(`unknown mutant ${unknown.join(', ')}; see simulations/test/planted-bugs/bugs`);

if (options.sample !== undefined) print(`turn ${options.sample} of ${TURNS}; repeat with --sample ${options.sample}`);

const results = [];
let applicable = 0;
for (const { method, mutants, run, isSampled } of methods) {
  const report = (result) => {
    results.push({ ...result, method });
    if (result.status !== 'skipped') print(`${result.status} ${result.mutant.name}: ${result.detail}`);
  };
  const chosen = [];
  for (const mutant of mutants.filter(({ name }) => names.length === 0 || names.includes(name))) {
    const isDuplicate = mutants.find(({ name }) => name === mutant.name) !== mutant;
    const detail = isDuplicate ? 'another mutant has this name' : whyStale(mutant);
    if (detail === undefined) chosen.push(mutant);
    else report({ mutant, status: 'stale', detail });
  }
  for (const mutant of options.check ? chosen : []) {
    for (const rename of renamesOf(mutant)) print(`followed ${mutant.name}: ${rename}`);
  }
  applicable += chosen.length;
  const isDue = (mutant) => !isSampled || options.sample === undefined || hasTurn(mutant, mutants, options.sample);
  const due = chosen.filter(isDue);
  if (!options.check && due.length > 0) await run(due, options, report);
}

const failed = failuresOf(results);
const deferred = results.filter(({ status }) => status === 'deferred').map(({ mutant }) => mutant.name);
if (options.check) print(`${applicable} mutants apply, ${failed.length} do not`);
else print(['', ...summary(results), `report: ${writeReport(results)}`].join('\n'));
if (deferred.length > 0) print(`to search longer for the deferred mutants: npm run mutants -- ${deferred.join(' ')}`);
if (failed.length > 0) print(`failed: ${failed.map(({ mutant }) => mutant.name).join(' ')}`);
process.exitCode = failed.length === 0 ? 0 : 1;

function print(line) {
  process.stdout.write(`${line}\n`);
}

function positive(text) {
  const value = Number(text);
  if (!Number.isSafeInteger(value) || value < 1) throw new InvalidArgumentError('Expected a positive integer.');
  return value;
}
