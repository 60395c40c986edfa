/**
 * Runs kept finds again. It deletes none: a change of timing alone can make a seed pass while its bug remains.
 */
import { INTERRUPTED } from '../cli/console.ts';
import { count, several } from '../cli/figures.ts';
import { runTasks } from '../cli/run-tasks.ts';
import { findText } from './find-text.ts';
import { keptIds, readFind } from './finds.ts';
import type { Surroundings } from './search.ts';
import type { Trial } from './trial.ts';
import { idOf } from './trial.ts';

/** Replays the named finds, or all if none is named. Returns the exit status. */
export async function replay(named: readonly string[], surroundings: Surroundings): Promise<number> {
  const { lanes, interrupted, output, scenarios, folder } = surroundings;
  const kept = keptIds(folder);
  const ids = named.length === 0 ? kept : named;
  const trials: Trial[] = [];
  for (const id of ids) {
    const find = readFind(folder, id);
    if (find !== undefined) trials.push(find.trial);
    else if (kept.includes(id)) output.warn(`error: the find ${id} in ${folder} is damaged: delete its file`);
    else output.warn(`error: there is no find ${id} in ${folder}`);
  }
  let passed = 0;
  await runTasks(trials, lanes, interrupted, (trial, outcome) => {
    if (outcome.complaints.length > 0) {
      output.print(findText(trial, outcome, scenarios));
      return;
    }
    passed += 1;
    output.print([`passed ${idOf(trial)}`]);
  });
  output.print([`${count(passed)} of ${several(ids.length, 'find')} passed; to forget a find, delete it in ${folder}`]);
  if (interrupted.aborted) return INTERRUPTED;
  return passed === ids.length ? 0 : 1;
}
