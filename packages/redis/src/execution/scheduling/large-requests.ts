/**
 * Runs the requests that exceed the ordinary limits, one at a time. Each gets a thread and a budget of its own, so that no ordinary
 * request waits for it.
 *
 * State: the requests that wait, and the threads of the one that runs.
 */
import type { Worker } from 'node:worker_threads';
import { Gate } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { RunLimits } from '../../limits.ts';
import { ReadBudget } from '../transaction/read-budget.ts';
import { Runners } from '../threads/runners.ts';
import { Store } from '../transaction/store.ts';
import type { TransactionHost } from '../transaction/attempt.ts';

export class LargeRequests {
  readonly limits: RunLimits;
  readonly #startThread: () => Worker;
  readonly #gate = new Gate(1, 'large transactions');
  #runners: Runners | undefined;
  #isClosed = false;

  constructor(startThread: () => Worker, limits: RunLimits) {
    this.#startThread = startThread;
    this.limits = limits;
  }

  get isRunning(): boolean {
    return this.#runners !== undefined;
  }

  run<Result>(host: TransactionHost, work: (host: TransactionHost) => Promise<Result>): Promise<Result> {
    const { client, account, services } = host.store;
    return this.#gate.run(account, this.limits.retryMs, () => {
      if (this.#isClosed) throw new KvorumError('busy', 'the node is shutting down');
      const store = new Store(client, account, new ReadBudget(this.limits.resultBytesMax), services);
      const runners = (this.#runners = new Runners(this.#startThread, this.limits));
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
