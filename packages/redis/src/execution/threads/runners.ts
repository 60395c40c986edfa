/**
 * Decides where a batch runs, and loads the keys that it turns out to need. Scripts run in their own thread. Other
 * batches run on the event loop, and move to a second thread if they take long or keep needing more reads, so that they
 * neither delay the node nor wait behind a runaway script.
 */
import type { Worker } from 'node:worker_threads';
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { extended } from '@kvorum/common/internal';
import { hasScript } from '../../commands/request.ts';
import type { DraftHost } from '../../data/draft-host.ts';
import type { RunLimits } from '../../limits.ts';
import { arePlain } from '../plain-steps.ts';
import type { Batch, Ending } from '../run-batch.ts';
import { runBatch } from '../run-batch.ts';
import type { Reader } from '../transaction/reader.ts';
import { BatchThread } from './batch-thread.ts';
import { LoopTurns } from './loop-turns.ts';
import { createPageCache } from './page-cache.ts';

/**
 * The number of runs on the event loop after which a batch moves to the thread. That is enough for a change of a sorted
 * set, which descends two trees.
 */
const RUNS_ON_LOOP_MAX = 8;
/**
 * The most reads that a run on the event loop may lack. With more, the batch moves to the thread, because decoding them
 * cannot be interrupted.
 */
const PAGES_ON_LOOP_MAX = 256;

export class Runners {
  readonly limits: RunLimits;
  readonly #scriptThread: BatchThread;
  readonly #slowBatchThread: BatchThread;
  readonly #turns = new LoopTurns();
  readonly #pageCache: DraftHost['pageCache'];

  constructor(startThread: () => Worker, limits: RunLimits) {
    this.limits = limits;
    this.#pageCache = createPageCache(limits.resultBytesMax);
    this.#scriptThread = new BatchThread(startThread);
    this.#slowBatchThread = new BatchThread(startThread);
  }

  async run(
    account: ClientAccount,
    input: Omit<Batch, keyof RunLimits>,
    reader: Reader,
    deadlineMs: number,
  ): Promise<Ending> {
    const batch = extended(input, this.limits);
    const needsThread = batch.isLarge ? !arePlain(batch.steps) : hasScript(batch.steps);
    let thread = needsThread ? this.#scriptThread : undefined;
    const holdReplies = (bytes: number): void => reader.holdReplies(bytes);
    for (let runs = 1; ; runs += 1) {
      const outcome =
        thread === undefined
          ? await this.#turns.run((hasTime) => runBatch(batch, { pageCache: this.#pageCache, hasTime, holdReplies }))
          : await thread.run(account, batch, deadlineMs, reader);
      if (outcome.type === 'out-of-time' && thread !== undefined)
        throw new KvorumError('too-large', 'the commands take too long together');
      if (outcome.type !== 'unread' && outcome.type !== 'out-of-time') return outcome;
      if (performance.now() > deadlineMs)
        throw new KvorumError('busy', `reading its keys took more than ${batch.retryMs / 1000} s`);
      if (outcome.type === 'unread') await reader.load(outcome.needs);
      const isTooSlowForLoop =
        outcome.type === 'out-of-time' || runs === RUNS_ON_LOOP_MAX || outcome.needs.length > PAGES_ON_LOOP_MAX;
      if (isTooSlowForLoop) thread ??= this.#slowBatchThread;
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#scriptThread.close(), this.#slowBatchThread.close()]);
  }
}
