/**
 * Runs checks of one part, and saves each result as soon as it is known.
 *
 * Invariant: a pass is saved only if no file that affects the check has changed since the release check started.
 */
import { appendFileSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Step } from '../step.ts';
import { print, runStep, summaryOf } from '../step.ts';
import type { Ending } from './file-reporter.ts';
import { endingIn } from './file-reporter.ts';
import type { Part } from './parts.ts';
import { FOLDER, forgetResults, saveResult } from './results.ts';
import type { WorkingTree } from './working-tree.ts';

const FILE_REPORTER = fileURLToPath(new URL('file-reporter.js', import.meta.url));
/** Replaces the timeout of a test in the background, where its duration depends on the other lanes. */
const BACKGROUND_TIMEOUT_MS = 3_600_000;

/** Returns the part's lines of the summary. */
export async function runPart(part: Part, checks: readonly string[], tree: WorkingTree): Promise<string> {
  const log = path.join(FOLDER, `${part.name}.log`);
  print(`Started: ${part.name}, ${checks.length} of ${part.checks.length} checks; its output goes to ${log}`);
  rmSync(log, { force: true });
  forgetResults(checks);

  const passedChecks = new Set<string>();
  let previousResultMs = performance.now();
  function save({ check, passed, seconds, cpuSeconds }: Ending): void {
    if (passed) passedChecks.add(check);
    const nowMs = performance.now();
    saveResult({
      check,
      seconds: rounded(seconds),
      cpuSeconds: cpuSeconds === undefined ? undefined : rounded(cpuSeconds),
      partSeconds: rounded((nowMs - previousResultMs) / 1000),
      passedKey: passed && !tree.hasChangedFor(check) ? tree.keyOf(check) : undefined,
    });
    previousResultMs = nowMs;
  }

  const result = await runStep(stepOf(part, checks), (line) => {
    const ending = part.script === undefined ? endingIn(line) : undefined;
    if (ending === undefined) appendFileSync(log, `${line}\n`);
    else save(ending);
  });
  if (part.script !== undefined) save({ check: part.name, passed: result.passed, seconds: result.seconds });
  // If Vitest failed although every file passed, any of the files may be the cause.
  if (!result.passed && passedChecks.size === checks.length) forgetResults(checks);
  return summaryOf(result);
}

function stepOf({ name, lane, script }: Part, checks: readonly string[]): Step {
  const isBackground = lane === 'background';
  const priority = isBackground ? constants.priority.PRIORITY_BELOW_NORMAL : undefined;
  if (script !== undefined) return { name, priority, script };
  const flags = ['--reporter=default', `--reporter=${FILE_REPORTER}`];
  if (isBackground) flags.push(`--testTimeout=${BACKGROUND_TIMEOUT_MS}`);
  return { name, priority, script: ['test', ...flags, ...checks], env: { TIER: 'release' } };
}

function rounded(seconds: number): number {
  return Math.round(seconds * 100) / 100;
}
