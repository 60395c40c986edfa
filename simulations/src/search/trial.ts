/**
 * A trial is one step of a search. It is plain data, because it is sent to a worker and saved with a find.
 */
import type { Task } from '../cli/task.ts';

interface Seeded {
  /** The scenario, story or mutant. */
  readonly name: string;
  readonly seed: number;
  /** Whether a simulation runs twice, to compare the trace hashes. */
  readonly repeat: boolean;
}

export interface ScenarioTrial extends Seeded {
  readonly kind: 'scenario';
  /** Replaces the scenario's protocol. */
  readonly protocol?: string | undefined;
}

export interface CrashTrial extends Seeded {
  readonly kind: 'crash';
  /** An index into the story's crashes, which the seed shuffles. */
  readonly crash: number;
}

/** Every litmus test, at each level that forbids its anomaly. */
export interface LitmusTrial extends Seeded {
  readonly kind: 'litmus';
}

/** A search for a run that catches the mutant. It tries the mutant's known seed, and then the seeds from `seed` on. */
export interface MutantTrial extends Seeded {
  readonly kind: 'mutant';
}

export type Trial = ScenarioTrial | CrashTrial | LitmusTrial | MutantTrial;

/** The name under which the outcome of a crash trial counts the crashes of its story and seed. */
export const CRASHES = 'crashes of the story';

/** Unique for each trial, and fit for a file name. */
export function idOf(trial: Trial): string {
  const { name, seed } = trial;
  switch (trial.kind) {
    case 'scenario':
      return trial.protocol === undefined ? `${name}.${seed}` : `${name}.${trial.protocol}.${seed}`;
    case 'crash':
      return `${name}.${seed}.${trial.crash}`;
    case 'litmus':
      return `${name}.${seed}`;
    case 'mutant':
      return `mutant.${name}.${seed}`;
  }
}

export function taskOf({ name, seed, repeat }: Trial, seconds: number, protocol?: string): Task {
  return { scenario: name, options: { seed, seconds, protocol }, repeat, detailed: false };
}
