/** Changes the history's retention as a step of a scenario. */
import type { HistoryPolicy } from '@kvorum/common/internal';
import type { Run } from '../run/run.ts';
import { noChange } from '../workload/coordination/history-load.ts';

const TIMEOUT_MS = 5000;

/** Waits until every data group has applied the change. A protocol without a log keeps no history. */
export function setHistory(run: Run, change: Partial<HistoryPolicy>): void {
  if (run.traits.order !== 'log') return;
  const { world } = run;
  const { core } = world.client();
  let left = world.options.partitions;
  const done = (reply: unknown): void => void (left -= reply instanceof Error ? 0 : 1);
  for (let group = 1; group <= world.options.partitions; group += 1)
    core.submit({ ...noChange, ...change }, TIMEOUT_MS, done, undefined, { group, splits: 0 });
  const isSet = world.runUntil(() => left === 0, TIMEOUT_MS);
  run.require(isSet, 'no progress in setting the retention of the history');
}
