/**
 * Decides where a batch runs. Scripts that are not short (script-runner.ts) run in their own thread. Other batches run
 * on the event loop, and slow ones in a second thread, so that they neither delay the node nor wait behind a runaway
 * script.
 */
import type { Worker } from 'node:worker_threads';
import { extended } from '@kvorum/common/internal';
import { hasScript } from '../../commands/request.ts';
import type { DraftHost } from '../../data/draft-host.ts';
import type { RunLimits } from '../../limits.ts';
import { arePlain } from '../plain-steps.ts';
import type { Batch } from '../run-batch.ts';
import { runBatch } from '../run-batch.ts';
import { BatchThread } from './batch-thread.ts';
import { COMMAND_TURNS, LoopTurns, SCRIPT_TURNS } from './loop-turns.ts';
import { createPageCache } from './page-cache.ts';
import type { ScriptRun } from './script-runner.ts';
import { ScriptRunner } from './script-runner.ts';
import type { ThreadOutcome } from './thread-protocol.ts';

export interface Run extends ScriptRun {
  /** Whether earlier runs have shown that the batch is too slow for the event loop. */
  readonly isSlow: boolean;
}

export class Runners {
  readonly limits: RunLimits;
  readonly #scriptThread: BatchThread;
  readonly #scripts: Pick<ScriptRunner, 'run'>;
  readonly #slowBatchThread: BatchThread;
  readonly #turns = new LoopTurns(COMMAND_TURNS);
  readonly #pageCache: DraftHost['pageCache'];

  /** Without the program of the metered Lua engine, every script runs in the thread. */
  constructor(startThread: () => Worker, limits: RunLimits, luaProgram?: string) {
    this.limits = limits;
    this.#pageCache = createPageCache(limits.resultBytesMax);
    this.#scriptThread = new BatchThread(startThread);
    this.#slowBatchThread = new BatchThread(startThread);
    const turns = new LoopTurns(SCRIPT_TURNS);
    this.#scripts =
      luaProgram === undefined
        ? this.#scriptThread
        : new ScriptRunner(this.#scriptThread, { luaProgram, turns, pageCache: this.#pageCache });
  }

  /** Shares the lender's thread for slow batches. Scripts get their own, because Lua's memory never shrinks. */
  borrowFrom(lender: Runners): void {
    this.#slowBatchThread.borrowFrom(lender.#slowBatchThread);
  }

  /** Runs the batch once. */
  run(input: Omit<Batch, keyof RunLimits>, run: Run): Promise<ThreadOutcome> {
    const batch = extended(input, this.limits);
    const runsAsScript = batch.isLarge ? !arePlain(batch.steps) : hasScript(batch.steps);
    if (runsAsScript) return this.#scripts.run(batch, run);
    if (run.isSlow) return this.#slowBatchThread.run(batch, run);
    const { holdReplies } = run;
    return this.#turns.run((hasTime) => runBatch(batch, { pageCache: this.#pageCache, hasTime, holdReplies }));
  }

  async close(): Promise<void> {
    await Promise.all([this.#scriptThread.close(), this.#slowBatchThread.close()]);
  }
}
