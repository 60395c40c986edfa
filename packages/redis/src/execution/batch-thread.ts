/**
 * Runs batches in a worker thread, one after the other, and replaces the thread when a step takes too long or makes it fail.
 *
 * State: the thread, which starts on first use, and the end of the queue. Invariant: a thread that was stopped gets no further batch.
 */
import type { Worker } from 'node:worker_threads';
import { KvorumError } from '@kvorum/common';
import { RUN_MS_MAX } from '../limits.ts';
import type { Batch, Outcome } from './run-batch.ts';

export interface ThreadTask {
  readonly batch: Batch;
  /** Shared: the index of the step that is running, or -1 before the first. */
  readonly running: Int32Array;
}

/** The deadline is counted in ticks, so that a pause of the whole process stops no script. */
const TICK_MS = 100;

export class BatchThread {
  readonly #start: () => Worker;
  readonly #running = new Int32Array(new SharedArrayBuffer(4));
  #worker: Worker | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(start: () => Worker) {
    this.#start = start;
  }

  /** Rejects with `busy` if the batch's turn does not come before `deadlineMs`. */
  run(batch: Batch, deadlineMs: number): Promise<Outcome> {
    const outcome = this.#queue.then(() => {
      if (performance.now() < deadlineMs && !this.#isClosed) return this.#runNow(batch);
      throw new KvorumError('busy', 'slow scripts or transactions of other connections keep this node busy');
    });
    this.#queue = outcome.catch(() => undefined);
    return outcome;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#worker?.terminate();
  }

  #runNow(batch: Batch): Promise<Outcome> {
    const running = this.#running;
    const worker = (this.#worker ??= this.#start().on('error', () => undefined));
    return new Promise((resolve, reject) => {
      let [watched, ticks] = [-1, 0];
      const timer = setInterval(() => {
        const index = Atomics.load(running, 0);
        [watched, ticks] = [index, index === watched ? ticks + 1 : 1];
        if (index >= 0 && ticks > RUN_MS_MAX / TICK_MS) stop(`it ran for more than ${RUN_MS_MAX / 1000} s`);
      }, TICK_MS);
      const unlisten = (): void => {
        clearInterval(timer);
        worker.off('message', onMessage).off('error', onError).off('exit', onExit);
      };
      const stop = (reason: string): void => {
        unlisten();
        this.#worker = undefined;
        const index = Atomics.load(running, 0);
        // The thread must be gone before the next one shares `running`.
        void worker.terminate().then(() => {
          if (this.#isClosed) reject(new KvorumError('unavailable', 'the node is shutting down'));
          else if (index >= 0) resolve({ type: 'stopped', index, reason });
          else reject(new KvorumError('unavailable', `the thread for scripts did not start: ${reason}`));
        });
      };
      const onMessage = (outcome: Outcome): void => {
        unlisten();
        resolve(outcome);
      };
      const onError = ({ message }: Error): void => stop(message.includes('OOM') ? 'it ran out of memory' : message);
      const onExit = (): void => stop('its thread has ended');
      Atomics.store(running, 0, -1);
      worker.on('message', onMessage).on('error', onError).on('exit', onExit);
      worker.postMessage({ batch, running } satisfies ThreadTask);
    });
  }
}
