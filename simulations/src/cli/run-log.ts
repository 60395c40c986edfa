/** Handles runs as they end: adds them to the tally, prints the failed ones, and updates the progress. */
import type { Scenario } from '../run/run.ts';
import type { Output } from './console.ts';
import { failureLine, failureText } from './failure-text.ts';
import { progressText } from './progress.ts';
import type { Tally } from './tally.ts';
import { addOutcome, emptyTally, totalOf } from './tally.ts';
import type { Outcome, Task } from './task.ts';

/** The number of failures that are printed in full. One bug fails many seeds, so each further failure gets one line. */
const PRINTED_MAX = 10;

export interface RunLogSettings {
  readonly scenarios: readonly Scenario[];
  readonly commit: string;
  /** The number of runs that were requested. */
  readonly wanted: number;
  readonly output: Output;
}

export class RunLog {
  readonly tally: Tally = emptyTally();
  readonly #settings: RunLogSettings;
  readonly #startedMs = performance.now();
  #printed = 0;

  constructor(settings: RunLogSettings) {
    this.#settings = settings;
  }

  get elapsedMs(): number {
    return performance.now() - this.#startedMs;
  }

  get allPassed(): boolean {
    const { runs, passed } = totalOf(this.tally);
    return passed === runs && runs === this.#settings.wanted;
  }

  add(task: Task, outcome: Outcome): void {
    addOutcome(this.tally, task, outcome);
    if (outcome.complaints.length > 0) this.#printFailure(task, outcome);
    this.#settings.output.progress.update(() => this.#progress(task));
  }

  #printFailure(task: Task, outcome: Outcome): void {
    const { scenarios, commit, output } = this.#settings;
    const scenario = scenarios.find(({ name }) => name === task.scenario);
    this.#printed += 1;
    if (scenario === undefined) return;
    if (this.#printed > PRINTED_MAX) output.print([failureLine(scenario, task, outcome)]);
    else output.print(failureText({ scenario, commit }, task, outcome));
  }

  #progress(task: Task): string {
    const { runs, passed, operations, faults, simulatedMs } = totalOf(this.tally);
    const figures = {
      label: `${task.scenario}, seed ${task.options.seed}`,
      done: runs,
      total: this.#settings.wanted,
      operations,
      faults,
      simulatedMs,
      failures: runs - passed,
    };
    return progressText(figures, this.elapsedMs, new Date());
  }
}
