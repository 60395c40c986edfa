/** A failed trial as text, with the commands that repeat it. */
import { replayCommand, shrinkCommand } from '../cli/commands.ts';
import type { FailedRun } from '../cli/commands.ts';
import { complaintLines, traceLines } from '../cli/failure-text.ts';
import type { Outcome } from '../cli/task.ts';
import type { Scenario } from '../run/run.ts';
import { mutantArguments } from './mutants.ts';
import type { Trial } from './trial.ts';
import { idOf, taskOf } from './trial.ts';

export function findText(trial: Trial, outcome: Outcome, scenarios: readonly Scenario[]): string[] {
  const run = failedRun(trial, outcome, scenarios);
  return [
    `FAILED ${idOf(trial)}`,
    ...complaintLines(outcome),
    ...traceLines(outcome),
    `  replay: ${replayOf(trial, outcome, scenarios)}`,
    ...(run === undefined ? [] : [`  shrink: ${shrinkCommand(run)}`]),
  ];
}

export function replayOf(trial: Trial, outcome: Outcome, scenarios: readonly Scenario[]): string {
  if (trial.kind === 'mutant') return `npm run mutants -- ${mutantArguments(trial).join(' ')}`;
  const run = failedRun(trial, outcome, scenarios);
  return run === undefined ? `npm run search -- --replay ${idOf(trial)}` : replayCommand(run);
}

/** The trial as a run of `npm run simulate`, if it is one. */
function failedRun(trial: Trial, { complaints }: Outcome, scenarios: readonly Scenario[]): FailedRun | undefined {
  const scenario = scenarios.find(({ name }) => name === trial.name);
  if (trial.kind !== 'scenario' || scenario === undefined) return undefined;
  return { scenario, options: taskOf(trial, scenario.seconds, trial.protocol).options, complaints };
}
