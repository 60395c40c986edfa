/** Changes the history's retention as a step of a scenario. */
import type { HistoryPolicy } from '@kvorum/common/internal';
import { addressesOf } from '@kvorum/client/core/internal';
import type { Run } from '../run/run.ts';
import { noChange } from '../workload/coordination/history-load.ts';

const TIMEOUT_MS = 5000;

/** Waits until every data group has applied the change. A protocol without a log keeps no history. */
export function setHistory(run: Run, change: Partial<HistoryPolicy>): void {
  if (run.traits.order !== 'log') return;
  const { world } = run;
  const { core } = world.client();
  const addresses = addressesOf(run.roster.layout);
  let left = addresses.length;
  const done = (reply: unknown): void => void (left -= reply instanceof Error ? 0 : 1);
  for (const address of addresses) core.submit({ ...noChange, ...change }, TIMEOUT_MS, done, undefined, address);
  const isSet = world.runUntil(() => left === 0, TIMEOUT_MS);
  run.require(isSet, 'no progress in setting the retention of the history');
}
