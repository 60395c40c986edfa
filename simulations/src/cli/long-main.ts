/**
 * `npm run simulate:long`: runs many seeds and appends the figures to an uncommitted report.
 */
import { scenarios } from '../scenarios/index.ts';
import { interruption, terminalOutput, warnOfJobs } from './console.ts';
import { longRun } from './long-run.ts';
import { LONG_RUN_REPORT, longRunCommand, readLongRunFlags } from './long-run-flags.ts';
import { ROOT, sourceNow } from './source.ts';
import { withWorkers } from './worker-process.ts';

const flags = readLongRunFlags(longRunCommand(scenarios), process.argv.slice(2));
const output = terminalOutput();
warnOfJobs(flags.jobs, output);
const interrupted = interruption();
process.exitCode = await withWorkers(flags.jobs, interrupted, (lanes) =>
  longRun(flags, {
    scenarios,
    lanes,
    interrupted,
    output,
    source: sourceNow(),
    stateFile: new URL('.simulate-long.json', ROOT),
    evidenceFile: new URL(LONG_RUN_REPORT, ROOT),
  }),
);
