/** One step of a check: an npm script that runs to its end, with its output captured. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';

export interface Step {
  readonly name: string;
  /** The script of package.json, and its arguments. */
  readonly script: readonly [string, ...string[]];
  /** Changes to the environment. `undefined` removes a variable. */
  readonly env?: NodeJS.ProcessEnv;
  /** A value of `os.constants.priority`. */
  readonly priority?: number | undefined;
}

export interface Result {
  readonly name: string;
  readonly passed: boolean;
  readonly seconds: number;
  /** Standard output and standard error, without colours. */
  readonly output: string;
}

/** An error outside any test, with the start of its stack. Vitest fails the run for it, although every test passed. */
const UNHANDLED_ERROR = /^⎯+ (?:Uncaught Exception|Unhandled Rejection|Unhandled Error) ⎯+(?:\n.*){1,16}/gm;

/** Runs a step to its end. `onLine` gets each line of the output as it arrives. */
export async function runStep(step: Step, onLine?: (line: string) => void): Promise<Result> {
  const startedMs = performance.now();
  const [script, ...args] = step.script;
  // With the first two, a test fails if a program is missing, instead of being skipped.
  const env = { ...process.env, CI: 'true', STRACE: 'required', NO_COLOR: '1', ...step.env };
  const child = spawn('npm', ['run', '--silent', script, '--', ...args], { stdio: ['ignore', 'pipe', 'pipe'], env });
  if (step.priority !== undefined && child.pid !== undefined) setPriority(child.pid, step.priority);
  let output = '';
  const add = (line: string): void => {
    output += `${line}\n`;
    onLine?.(line);
  };
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', add);
  const [status]: unknown[] = await once(child, 'close').catch((error: unknown) => {
    add(`Could not start npm run ${script}: ${String(error)}`);
    return [];
  });
  const seconds = Math.round((performance.now() - startedMs) / 1000);
  return { name: step.name, passed: status === 0, seconds, output: stripVTControlCharacters(output) };
}

/**
 * One line, which includes the counts of Vitest. A failure adds the start of its first failed tests, or else the end of
 * the output.
 */
export function summaryOf({ name, passed, seconds, output }: Result): string {
  const counts = /^ +Tests +(.+) \(\d+\)$/m.exec(output)?.[1];
  const line = `${passed ? 'Passed' : 'FAILED'}: ${name}, ${seconds} s${counts === undefined ? '' : ` (${counts})`}`;
  if (passed) return line;
  // The compatibility check expects some tests to fail, and names the others.
  const failures = output.match(/^ UNEXPECTED .*\n.*/gm) ?? output.match(/^ (?:FAIL|OVER BUDGET) .*(?:\n.*)?/gm);
  const tests = (failures ?? output.match(UNHANDLED_ERROR))?.slice(0, 6);
  const details = tests?.flatMap((text) => text.split('\n')) ?? output.trimEnd().split('\n').slice(-12);
  return [line, ...details.map((detail) => `    ${detail.slice(0, 200)}`)].join('\n');
}

export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
