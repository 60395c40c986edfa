/** Ends a test run with the time of each project and the files that are over their budget. It never fails a run. */
import type { Reporter, TestModule } from 'vitest/node';

export interface FileTime {
  readonly project: string;
  readonly file: string;
  readonly startMs: number;
  readonly endMs: number;
}

/** Seconds that one file of the project may take. */
type Budget = (project: string) => number;

export default class DurationReporter implements Reporter {
  readonly #budget: Budget;
  readonly #startsMs = new Map<string, number>();
  #times: FileTime[] = [];

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  onTestModuleQueued({ id }: TestModule): void {
    this.#startsMs.set(id, performance.now());
  }

  onTestModuleEnd({ id, project, relativeModuleId }: TestModule): void {
    const endMs = performance.now();
    this.#times.push({
      project: project.name,
      file: relativeModuleId,
      startMs: this.#startsMs.get(id) ?? endMs,
      endMs,
    });
  }

  onTestRunEnd(): void {
    for (const line of durationLines(this.#times, this.#budget)) process.stdout.write(`${line}\n`);
    this.#times = [];
  }
}

export function durationLines(times: readonly FileTime[], budget: Budget): string[] {
  const projects = [...new Set(times.map(({ project }) => project))].map((name) => {
    const files = times.filter(({ project }) => project === name);
    const startMs = Math.min(...files.map((file) => file.startMs));
    const endMs = Math.max(...files.map((file) => file.endMs));
    return `${name} ${secondsOf({ startMs, endMs })} s`;
  });
  const notices = times
    .filter((time) => secondsOf(time) > budget(time.project))
    .sort((a, b) => secondsOf(b) - secondsOf(a))
    .map((time) => `Over its budget of ${budget(time.project)} s: ${time.file}, ${secondsOf(time)} s`);
  return projects.length === 0 ? [] : [`Projects: ${projects.join(', ')}`, ...notices];
}

function secondsOf({ startMs, endMs }: Pick<FileTime, 'startMs' | 'endMs'>): number {
  return Math.round((endMs - startMs) / 1000);
}
