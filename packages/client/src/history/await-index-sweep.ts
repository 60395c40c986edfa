/**
 * Waits before a purge until the servers have swept what earlier writes have left in the indexes. The key of an entry
 * contains the indexed value, and so does the name of its orphan or mark. Stateless.
 */
import { performance } from 'node:perf_hooks';
import type { Layout } from '@kvorum/common';
import { retryAsync } from '../calls/boundary/bridge.ts';
import type { ClientContext } from '../calls/context.ts';
import type { CallOptions } from '../calls/key-value.ts';
import { AGAIN } from '../core/steps/retry.ts';
import { listIndexes } from '../records/indexes/list-indexes.ts';
import { Partition } from '../partitions/partition.ts';
import { inOneLayout } from '../partitions/walk.ts';

const POLLS = { pauseMsMin: 32, pauseMsMax: 250 };
/**
 * How long to wait while the backlog reaches no new low: enough for many passes of the sweep. Writers may keep adding
 * to the backlog, and only a client can settle some marks.
 */
const PATIENCE_MS = 2000;

export async function awaitIndexSweep(context: ClientContext, options: CallOptions): Promise<void> {
  const list = (layout: Layout) =>
    listIndexes(layout, (group, query) => Partition.of(layout, group).submit(context, query, options));
  let backlogMin = Infinity;
  let progressMs = 0;
  const poll = async (): Promise<undefined | typeof AGAIN> => {
    const indexes = await inOneLayout(context, options, list);
    const backlog = indexes.reduce((sum, { marks, orphans }) => sum + marks + orphans, 0);
    if (backlog < backlogMin) progressMs = performance.now();
    backlogMin = Math.min(backlogMin, backlog);
    return backlog === 0 || performance.now() - progressMs > PATIENCE_MS ? undefined : AGAIN;
  };
  await retryAsync(POLLS, poll, options.signal);
}
