/** The plan of a command's runs: a sequence of scenarios, each with a range of seeds. */
import type { RunOptions } from '../run/run.ts';
import type { Task } from './task.ts';

export interface Batch {
  readonly scenario: string;
  readonly firstSeed: number;
  readonly seeds: number;
  readonly options: Omit<RunOptions, 'seed'>;
}

export interface Extras {
  /** The percentage of each batch's runs that are repeated, rounded up. */
  readonly repeatPercent: number;
  readonly detailed: boolean;
  /** Whether the runs record their coverage. */
  readonly reached?: boolean | undefined;
}

export function* plannedTasks(
  batches: readonly Batch[],
  { repeatPercent, detailed, reached = false }: Extras,
): Generator<Task> {
  for (const { scenario, firstSeed, seeds, options } of batches) {
    const repeats = Math.ceil((seeds * repeatPercent) / 100);
    for (let i = 0; i < seeds; i += 1) {
      // The repeated runs are spread evenly. If there is only one, it is the last.
      const repeat = Math.floor(((i + 1) * repeats) / seeds) > Math.floor((i * repeats) / seeds);
      yield { scenario, options: { ...options, seed: firstSeed + i }, repeat, detailed, reached };
    }
  }
}

export function runsOf(batches: readonly Batch[]): number {
  return batches.reduce((sum, { seeds }) => sum + seeds, 0);
}
