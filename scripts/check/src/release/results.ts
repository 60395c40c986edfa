/**
 * The latest result of each check, in one file that lists the slowest check first. The file is replaced atomically
 * after each result, so an interruption loses only the checks that were running.
 */
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';

export const FOLDER = path.join('.kvorum', 'release-check');
export const RESULTS_FILE = path.join(FOLDER, 'results.json');

export interface CheckResult {
  readonly check: string;
  /** The check's duration. */
  readonly seconds: number;
  /** The CPU time of a test file, with that of its child processes. */
  readonly cpuSeconds?: number | undefined;
  /**
   * The time since the part's previous result, or since its start. Test files overlap, so a part's time is the sum of
   * these, also if its checks ran on different days.
   */
  readonly partSeconds: number;
  /** The key with which the check passed. Absent if the check did not pass. */
  readonly passedKey?: string | undefined;
}

export function readResults(): Map<string, CheckResult> {
  const results = existsSync(RESULTS_FILE) ? (JSON.parse(readFileSync(RESULTS_FILE, 'utf8')) as CheckResult[]) : [];
  return new Map(results.map((result) => [result.check, result]));
}

export function saveResult(result: CheckResult): void {
  writeResults([...readResults().set(result.check, result).values()]);
}

export function forgetResults(checks: readonly string[]): void {
  writeResults([...readResults().values()].filter(({ check }) => !checks.includes(check)));
}

function writeResults(results: readonly CheckResult[]): void {
  const lines = results.toSorted((a, b) => b.seconds - a.seconds).map((result) => JSON.stringify(result));
  const temporary = `${RESULTS_FILE}.${process.pid}`;
  writeFileSync(temporary, `[\n${lines.join(',\n')}\n]\n`, { flush: true });
  renameSync(temporary, RESULTS_FILE);
}
