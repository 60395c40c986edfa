/**
 * Runs the requests that exceed the ordinary limits, one at a time. Each gets a thread and a budget of its own, so that
 * no ordinary request waits for it.
 *
 * A thread ends with its request, which frees its memory. There are two exceptions, because a new thread can cost more
 * than the request. Plain commands borrow the ordinary thread for slow batches, and scripts with a long value leave
 * their thread to the next such script.
 *
 * State: the requests that wait, and the threads of the latest one. Invariant: there is at most one set of threads.
 */
import type { Worker } from 'node:worker_threads';
import { Gate } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { Step } from '../../commands/request.ts';
import { isRequest } from '../../commands/request.ts';
import type { RunLimits } from '../../limits.ts';
import { PLAIN_BYTES_MIN } from '../../limits.ts';
import { arePlain, carryLongValue } from '../plain-steps.ts';
import { ReadBudget } from './read-budget.ts';
import { Runners } from '../threads/runners.ts';
import { Store } from './store.ts';
import type { TransactionHost } from './host.ts';

/** How long a thread waits for the next script with a long value. */
const IDLE_MS_MAX = 5000;

export class LargeRequests {
  /** The highest limits, which plain commands get. */
  readonly limits: RunLimits;
  /** The limits of a request that needs a thread, and so more memory. */
  readonly #threadLimits: RunLimits;
  readonly #startThread: () => Worker;
  readonly #gate = new Gate(1, 'large transactions');
  #runners: Runners | undefined;
  #idleTimer: NodeJS.Timeout | undefined;
  #closing: Promise<void> | undefined;
  #isRunning = false;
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
    return this.#isRunning;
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
        { reason: 'request-size' },
      );
    const { client, account, services, answerCommand } = host.store;
    const sharesThread = !arePlain(steps) && carryLongValue(steps);
    return this.#gate.run(account, this.limits.retryMs, async () => {
      clearTimeout(this.#idleTimer);
      if (sharesThread) await this.#closing;
      else await this.#endThreads();
      if (this.#isClosed) throw new KvorumError('busy', 'the node is shutting down');
      const budget = new ReadBudget(limits.resultBytesMax, host.store.budget.room);
      const store = new Store(client, account, budget, services, answerCommand);
      this.#runners ??= new Runners(this.#startThread, limits);
      const runners = this.#runners;
      runners.borrowFrom(host.runners);
      services.cluster.announceLargeRequest();
      this.#isRunning = true;
      return work({ ...host, store, runners }).finally(async () => {
        if (sharesThread) this.#idleTimer = setTimeout(() => void this.#endThreads(), IDLE_MS_MAX).unref();
        else await this.#endThreads();
        this.#isRunning = false;
      });
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#idleTimer);
    await this.#endThreads();
  }

  async #endThreads(): Promise<void> {
    if (this.#runners !== undefined) this.#closing = this.#runners.close();
    this.#runners = undefined;
    await this.#closing;
  }
}
