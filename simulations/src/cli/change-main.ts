/**
 * `npm run simulate:change`: runs every stage of the plan. The stages share their processes, which are faster once they are warm.
 */
import { scenarios } from '../scenarios/index.ts';
import { CHANGE_PLAN } from './change-plan.ts';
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
  for (const stage of CHANGE_PLAN) {
    if (!(await runStage(stage, scenarios, { lanes, interrupted, output, commit }))) status = 1;
    if (interrupted.aborted) return INTERRUPTED;
  }
  return status;
});
