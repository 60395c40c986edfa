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
 * The mutant's named test, if it has one, always runs.
 */
import { Command, InvalidArgumentError } from 'commander';
import { searchedBugs } from '../exhaustive/bugs.js';
import { checkerMutants } from './bugs/checkers.js';
import { bugs } from './bugs/index.js';
import { byExhaustiveSearch } from './by-exhaustive-search.js';
import { byKnownBad } from './by-known-bad.js';
import { bySimulation } from './by-simulation.js';
import { byTest } from './by-test.js';
import { whyStale } from './check.js';
import { summary, writeReport } from './report.js';

/** Each `run(mutants, options, report)` reports one result for every mutant. */
const methods = [
  { method: 'simulation', mutants: bugs.filter(({ scenario, test }) => scenario || !test), run: bySimulation },
  { method: 'named test', mutants: bugs.filter(({ test }) => test), run: byTest },
  { method: 'known-bad input', mutants: checkerMutants, run: byKnownBad },
  { method: 'exhaustive search', mutants: searchedBugs, run: byExhaustiveSearch },
];

const command = new Command('mutants')
  .description('Applies each mutant to the compiled code and searches for a run that catches it.')
  .argument('[names...]', 'mutants to run (default: all that need no long search)')
  .option('--check', 'only verify that the mutants apply to the code')
  .option('--all', 'include the mutants that need a long search')
  .option('--budget <seconds>', 'wall time for each mutant', positive, 120)
  .option('--first-seed <n>', 'where to search if the hint fails', positive, 1)
  .option('--jobs <n>', 'concurrent searches', positive, 2)
  .parse();
const names = command.args;
const options = { ...command.opts(), ...(names.length > 0 && { all: true }) };

const unknown = names.filter((name) => !methods.some(({ mutants }) => mutants.some((mutant) => mutant.name === name)));
if (unknown.length > 0) command.error(`unknown mutant ${unknown.join(', ')}; see simulations/test/planted-bugs/bugs`);

const results = [];
let applicable = 0;
for (const { method, mutants, run } of methods) {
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
  applicable += chosen.length;
  if (!options.check && chosen.length > 0) await run(chosen, options, report);
}

const failed = results.filter(({ status }) => status === 'survived' || status === 'stale');
if (options.check) print(`${applicable} mutants apply, ${failed.length} do not`);
else print(['', ...summary(results), `report: ${writeReport(results)}`].join('\n'));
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
