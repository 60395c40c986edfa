/**
 * Waits before a purge until the servers have swept what earlier writes have left in the indexes. The key of an entry
 * contains the indexed value, and so does the name of its orphan or mark. Stateless.
 */
import { performance } from 'node:perf_hooks';
import type { GroupId } from '@kvorum/common';
import type { IndexListQuery } from '@kvorum/common/internal';
import { repeatAfterSplit } from '../calls/across-splits.ts';
import { retryAsync } from '../calls/boundary/bridge.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { addressOf } from '../core/routing/addresses.ts';
import { AGAIN } from '../core/steps/retry.ts';
import { listIndexes } from '../records/indexes/list-indexes.ts';

const POLLS = { pauseMsMin: 32, pauseMsMax: 250 };
/**
 * How long to wait while the backlog reaches no new low: enough for many passes of the sweep. Writers may keep adding
 * to the backlog, and only a client can settle some marks.
 */
const PATIENCE_MS = 2000;

export async function awaitIndexSweep(context: ClientContext, options: CallOptions): Promise<void> {
  const list = async () => {
    const layout = await context.ready(options);
    const ask = async (group: GroupId, query: IndexListQuery) =>
      (await context.submit(query, options, undefined, addressOf(layout, group))).reply;
    return listIndexes(layout, ask);
  };
  let backlogMin = Infinity;
  let progressMs = 0;
  const poll = async (): Promise<undefined | typeof AGAIN> => {
    const indexes = await repeatAfterSplit(list);
    const backlog = indexes.reduce((sum, { marks, orphans }) => sum + marks + orphans, 0);
    if (backlog < backlogMin) progressMs = performance.now();
    backlogMin = Math.min(backlogMin, backlog);
    return backlog === 0 || performance.now() - progressMs > PATIENCE_MS ? undefined : AGAIN;
  };
  await retryAsync(POLLS, poll, options.signal);
}
