/**
 * The reporter that keeps `npm test` quick. It names the files that exceed their budget of CPU time, and fails the run
 * for that in CI.
 *
 * Times are those of a reference machine: a run repeats a fixed calibration beside its tests, and scales its times by
 * the median.
 */
import type { Reporter, TestModule } from 'vitest/node';

/** About twice what the most expensive files need. */
const BUDGET_MS = { inProcess: 12_000, withServers: 20_000 };
/** The CPU time of `calibrationMs` on the reference machine. */
export const REFERENCE_MS = 30;
const FILES_PER_CALIBRATION = 16;

export default class CpuBudget implements Reporter {
  readonly #calibrate: () => number;
  readonly #calibrationsMs: number[] = [];
  #endedFiles = 0;

  constructor(calibrate = calibrationMs) {
    this.#calibrate = calibrate;
  }

  onTestModuleEnd(): void {
    if (++this.#endedFiles % FILES_PER_CALIBRATION === 0) this.#calibrationsMs.push(this.#calibrate());
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    const calibrations = [...this.#calibrationsMs, ...[1, 2, 3].map(this.#calibrate)].sort((a, b) => a - b);
    const slowness = calibrations[calibrations.length >> 1] / REFERENCE_MS;
    const files = modules
      .map((module) => ({
        name: module.relativeModuleId,
        ms: (module.meta().cpuMs ?? 0) / slowness,
        budgetMs: module.project.name === 'process' ? BUDGET_MS.withServers : BUDGET_MS.inProcess,
      }))
      .sort((a, b) => b.ms - a.ms);
    const totalMs = files.reduce((sum, { ms }) => sum + ms, 0);
    print(`CPU time on the reference machine: ${seconds(totalMs)}. This one needs ${slowness.toFixed(2)} times that.`);

    const excessive = files.filter(({ ms, budgetMs }) => ms > budgetMs);
    for (const { name, ms, budgetMs } of excessive)
      print(` OVER BUDGET ${name} took ${seconds(ms)} of CPU time, and a quick file may take ${seconds(budgetMs)}.`);
    if (excessive.length === 0) return;
    print('Make these files cheaper, or rename them to *.ci.test.ts or *.release.test.ts: see docs/testing/tests.md.');
    if (process.env['CI']) process.exitCode = 1;
  }
}

/** Measures work like that of the tests: short-lived objects, strings, maps and sorting. */
function calibrationMs(): number {
  const before = process.cpuUsage();
  for (let round = 0; round < 10; round += 1) {
    const entries = Array.from({ length: 2000 }, (_, n) => [`key-${(n * 7919) % 2003}`, { round, n }] as const);
    JSON.parse(JSON.stringify([...new Map(entries)].sort(([a], [b]) => (a < b ? -1 : 1))));
  }
  const { user, system } = process.cpuUsage(before);
  // Windows counts CPU time in steps of 16 ms.
  return Math.max(1, (user + system) / 1000);
}

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
