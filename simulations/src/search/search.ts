/**
 * Runs trials until the time is over, and keeps the ones that fail. The subjects get equal shares of the time: a free
 * worker takes its next trial from the subject that has had the least.
 */
import { textTable } from '@kvorum/common/internal';
import { complaintKind } from '../cli/complaint-kind.ts';
import { INTERRUPTED } from '../cli/console.ts';
import type { Output } from '../cli/console.ts';
import { count, duration, several } from '../cli/figures.ts';
import type { RunTask } from '../cli/run-tasks.ts';
import { runTasks } from '../cli/run-tasks.ts';
import type { Outcome } from '../cli/task.ts';
import type { Scenario } from '../run/run.ts';
import { findText, replayOf } from './find-text.ts';
import { keepFind } from './finds.ts';
import type { Subject } from './subjects.ts';
import type { Trial } from './trial.ts';
import { idOf } from './trial.ts';

/** One bug can fail thousands of trials. A search keeps this many with the same name and kind of complaint. */
const ALIKE_MAX = 10;

export interface Surroundings {
  /** One for each worker. A lane ends its trial without an outcome once `stopped` is aborted. */
  readonly lanes: readonly RunTask<Trial>[];
  /** Aborted by the end of the time, or by `interrupted`. */
  readonly stopped: AbortSignal;
  readonly interrupted: AbortSignal;
  readonly output: Output;
  readonly scenarios: readonly Scenario[];
  readonly commit: string;
  /** Where finds are kept. */
  readonly folder: string;
}

interface Account {
  readonly subject: Subject;
  trials: number;
  failures: number;
  /** The wall time of the trials that have ended. */
  spentMs: number;
}

interface Started {
  readonly account: Account;
  readonly trial: Trial;
  readonly startedMs: number;
}

export class Search {
  readonly #accounts: readonly Account[];
  readonly #surroundings: Surroundings;
  readonly #nowMs: () => number;
  readonly #running = new Set<Started>();
  /** The number of failures, by name and kind of complaint. */
  readonly #alike = new Map<string, number>();
  readonly #keptIds: string[] = [];

  constructor(subjects: readonly Subject[], surroundings: Surroundings, nowMs = () => performance.now()) {
    this.#accounts = subjects.map((subject) => ({ subject, trials: 0, failures: 0, spentMs: 0 }));
    this.#surroundings = surroundings;
    this.#nowMs = nowMs;
  }

  /** Returns the exit status. */
  async run(): Promise<number> {
    const { lanes, stopped, interrupted, output } = this.#surroundings;
    const ofStarted = lanes.map((lane) => (started: Started) => lane(started.trial));
    await runTasks(this.#trials(), ofStarted, stopped, (started, outcome) => this.#end(started, outcome));
    output.progress.end();
    output.print(this.#summary());
    if (interrupted.aborted) return INTERRUPTED;
    return this.#keptIds.length === 0 ? 0 : 1;
  }

  *#trials(): Generator<Started> {
    for (;;) {
      const account = this.#accounts.reduce((least, each) => (this.#usedMs(each) < this.#usedMs(least) ? each : least));
      const started = { account, trial: account.subject.next(), startedMs: this.#nowMs() };
      this.#running.add(started);
      yield started;
    }
  }

  /** Includes the trials that are still running. */
  #usedMs(account: Account): number {
    const own = [...this.#running].filter((started) => started.account === account);
    return own.reduce((sum, { startedMs }) => sum + this.#nowMs() - startedMs, account.spentMs);
  }

  #end(started: Started, outcome: Outcome): void {
    const { account, trial, startedMs } = started;
    this.#running.delete(started);
    account.trials += 1;
    account.spentMs += this.#nowMs() - startedMs;
    account.subject.learn?.(trial, outcome);
    if (outcome.complaints.length > 0) {
      account.failures += 1;
      this.#keep(trial, outcome);
    }
    this.#surroundings.output.progress.update(() => this.#totals());
  }

  #keep(trial: Trial, outcome: Outcome): void {
    const { output, scenarios, commit, folder } = this.#surroundings;
    const { complaints } = outcome;
    const likeness = `${trial.name}: ${complaintKind(complaints[0] ?? '')}`;
    const alike = (this.#alike.get(likeness) ?? 0) + 1;
    this.#alike.set(likeness, alike);
    if (alike > ALIKE_MAX) return;
    output.print(alike === 1 ? findText(trial, outcome, scenarios) : [`FAILED ${idOf(trial)}, like an earlier trial`]);
    keepFind(folder, { trial, commit, replay: replayOf(trial, outcome, scenarios), complaints });
    this.#keptIds.push(idOf(trial));
  }

  #totals(): string {
    const sumOf = (figure: 'trials' | 'failures'): number =>
      this.#accounts.reduce((sum, each) => sum + each[figure], 0);
    return `${several(sumOf('trials'), 'trial')}, ${count(sumOf('failures'))} failed`;
  }

  #summary(): string[] {
    const rows = this.#accounts.map((account) => {
      const { subject, trials, failures } = account;
      return [subject.name, count(trials), count(failures), duration(this.#usedMs(account))];
    });
    const unfinished = [...this.#running].map(
      ({ trial, startedMs }) => `stopped ${idOf(trial)} after ${duration(this.#nowMs() - startedMs)}`,
    );
    const kept = [
      `kept in ${this.#surroundings.folder}; "npm run search -- --replay" runs them again:`,
      ...this.#keptIds.map((id) => `  ${id}`),
    ];
    return [
      '',
      ...textTable([['subject', 'trials', 'failed', 'time'], ...rows], ['left', 'right', 'right', 'right']),
      ...unfinished,
      ...(this.#keptIds.length === 0 ? [] : kept),
      this.#totals(),
    ];
  }
}
