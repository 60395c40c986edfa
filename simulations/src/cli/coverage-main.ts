/**
 * `npm run simulate:coverage`: runs every stage of the plan. The stages share their processes, which are faster once
 * they are warm.
 */
import { scenarios } from '../scenarios/index.ts';
import { COVERAGE_PLAN } from './coverage-plan.ts';
import { INTERRUPTED, interruption, terminalOutput } from './console.ts';
import { runStage } from './run-stage.ts';
import { sourceNow, sourceText } from './source.ts';
import { withWorkers } from './worker-process.ts';

const JOBS = 2;

const output = terminalOutput();
const interrupted = interruption();
const commit = sourceText(sourceNow());
process.exitCode = await withWorkers(JOBS, interrupted, async (lanes) => {
  let status = 0;
  for (const stage of COVERAGE_PLAN) {
    if (!(await runStage(stage, scenarios, { lanes, interrupted, output, commit }))) status = 1;
    if (interrupted.aborted) return INTERRUPTED;
  }
  return status;
});
