/**
 * Runs the requests that exceed the ordinary limits, one at a time. Each gets a thread and a budget of its own, so that no ordinary
 * request waits for it.
 *
 * State: the requests that wait, and the threads of the one that runs.
 */
import type { Worker } from 'node:worker_threads';
import { Gate } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';
import type { RunLimits } from '../../limits.ts';
import { PLAIN_BYTES_MIN } from '../../limits.ts';
import { arePlain } from '../plain-steps.ts';
import { ReadBudget } from '../transaction/read-budget.ts';
import { Runners } from '../threads/runners.ts';
import { Store } from '../transaction/store.ts';
import type { TransactionHost } from '../transaction/attempt.ts';

export class LargeRequests {
  /** The highest limits, which plain commands get. */
  readonly limits: RunLimits;
  /** The limits of a request that needs a thread, and so more memory. */
  readonly #threadLimits: RunLimits;
  readonly #startThread: () => Worker;
  readonly #gate = new Gate(1, 'large transactions');
  #runners: Runners | undefined;
  #isClosed = false;

  constructor(startThread: () => Worker, limits: RunLimits) {
    this.#startThread = startThread;
    this.#threadLimits = limits;
    this.limits = {
      ...limits,
      requestBytesMax: Math.max(limits.requestBytesMax, PLAIN_BYTES_MIN),
      resultBytesMax: Math.max(limits.resultBytesMax, PLAIN_BYTES_MIN),
    };
  }

  get isRunning(): boolean {
    return this.#runners !== undefined;
  }

  async run<Result>(
    host: TransactionHost,
    work: (host: TransactionHost) => Promise<Result>,
    steps: readonly Step[] = [],
  ): Promise<Result> {
    const limits = arePlain(steps) ? this.limits : this.#threadLimits;
    if (steps.some((step) => isRequest(step) && step.bytes > limits.requestBytesMax))
      throw new KvorumError(
        'too-large',
        `the request exceeds ${limits.requestBytesMax} bytes; split it, or raise --memory`,
      );
    const { client, account, services, answerCommand } = host.store;
    return this.#gate.run(account, this.limits.retryMs, () => {
      if (this.#isClosed) throw new KvorumError('busy', 'the node is shutting down');
      const store = new Store(client, account, new ReadBudget(limits.resultBytesMax), services, answerCommand);
      const runners = (this.#runners = new Runners(this.#startThread, limits));
      services.cluster.announceLargeRequest();
      return work({ ...host, store, runners }).finally(async () => {
        await runners.close();
        this.#runners = undefined;
      });
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#runners?.close();
  }
}
