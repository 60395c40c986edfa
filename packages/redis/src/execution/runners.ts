/**
 * Decides where a batch runs. Scripts have a thread. Other batches run on the event loop, and move to a second thread if they take long,
 * so that they neither delay the node nor wait behind a runaway script.
 */
import type { Worker } from 'node:worker_threads';
import { BatchThread } from './batch-thread.ts';
import { hasCommand } from './request.ts';
import type { Batch, Outcome } from './run-batch.ts';
import { runBatch } from './run-batch.ts';

const TURN_MS_MAX = 20;

export class Runners {
  readonly #forScripts: BatchThread;
  readonly #forSlowBatches: BatchThread;
  readonly #resultBytesMax: number;

  constructor(startThread: () => Worker, resultBytesMax: number) {
    this.#resultBytesMax = resultBytesMax;
    this.#forScripts = new BatchThread(startThread);
    this.#forSlowBatches = new BatchThread(startThread);
  }

  run({ steps, reads, nowMs, clock }: Batch, deadlineMs: number): Outcome | Promise<Outcome> {
    const batch = { steps, reads, nowMs, clock, resultBytesMax: this.#resultBytesMax };
    if (hasCommand(batch.steps, (name) => name === 'eval')) return this.#forScripts.run(batch, deadlineMs);
    const endMs = performance.now() + TURN_MS_MAX;
    const outcome = runBatch(batch, { hasTime: () => performance.now() < endMs });
    return outcome.type === 'out-of-time' ? this.#forSlowBatches.run(batch, deadlineMs) : outcome;
  }

  async close(): Promise<void> {
    await Promise.all([this.#forScripts.close(), this.#forSlowBatches.close()]);
  }
}
