/**
 * Executes the jobs of one caller's connections. A job is a run of one connection's steps, which take effect in order and together.
 *
 * A batch that fails because of one request is split until that request fails alone. Of a job that was split only the first part is
 * answered, and the connection submits the rest again when its client has read enough.
 */
import { KvorumError } from '@kvorum/common';
import { encodeReply } from '../resp/encode-reply.ts';
import { failureReply, isExpected } from './failures.ts';
import type { Queued } from './key-queues.ts';
import { KeyQueues } from './key-queues.ts';
import { callNatively } from './native-calls.ts';
import type { Request, Step } from './request.ts';
import { isRequest } from './request.ts';
import type { TransactionHost } from './transact.ts';
import { transact } from './transact.ts';

export interface ExecutorHost extends TransactionHost {
  readonly onError: (error: unknown) => void;
}

interface Job extends Queued {
  readonly steps: readonly Step[];
  readonly answer: (replies: string[]) => void;
}

export class Executor {
  readonly host: ExecutorHost;
  readonly #queues = new KeyQueues<Job>((jobs, takeMore) => this.#run(jobs, takeMore));

  constructor(host: ExecutorHost) {
    this.host = host;
  }

  /** Resolves with the encoded replies of the first steps, at least of one. The other steps have had no effect. */
  execute(steps: readonly Step[]): Promise<string[]> {
    const [first] = steps as readonly [Step];
    if (steps.length > 1 || !isRequest(first) || this.#mustQueue(first)) return this.#submit(steps);
    return (
      callNatively(this.host.store.client, first)?.then(
        (reply) => (reply === undefined ? this.#submit(steps) : [encodeReply(reply, first.protocol)]),
        (cause: unknown) => this.#failures(steps, cause),
      ) ?? this.#submit(steps)
    );
  }

  /** A native write would make the running transaction on its key start again. */
  #mustQueue({ writes, keys }: Request): boolean {
    return writes && keys.length === 1 && this.#queues.isTaken(keys[0] as string);
  }

  #submit(steps: readonly Step[]): Promise<string[]> {
    const requests = steps.filter(isRequest);
    const keys = requests.flatMap((request) => (request.writes ? request.keys : []));
    const bytes = requests.reduce((sum, request) => sum + request.bytes, 0);
    return new Promise((answer) => {
      const job = { steps, keys, bytes, answer };
      if (requests.length === 0) answer(steps as string[]);
      else if (keys.length === 0) void this.#run([job]);
      else this.#queues.add(job);
    });
  }

  async #run(first: readonly Job[], takeMore?: () => Job[]): Promise<void> {
    const jobs = [...first];
    const steps = jobs.flatMap((job) => job.steps);
    const grow = (): void => {
      for (const job of takeMore?.() ?? []) {
        jobs.push(job);
        steps.push(...job.steps);
      }
    };
    try {
      const replies = await transact(this.host, steps, grow);
      for (const job of jobs) job.answer(replies.splice(0, job.steps.length));
    } catch (cause) {
      const isDefinite = cause instanceof KvorumError && cause.outcome === 'not-applied';
      if (isDefinite && isCausedByOne(cause) && steps.length > 1) await this.#runInHalves(jobs);
      // Perhaps only some of the partitions are unavailable.
      else if (isDefinite && jobs.length > 1 && new Set(jobs.map(keysText)).size > 1)
        await Promise.all(jobs.map((job) => this.#run([job])));
      else for (const job of jobs) job.answer(this.#failures(job.steps, cause));
    }
  }

  async #runInHalves(jobs: readonly Job[]): Promise<void> {
    const [job] = jobs as readonly [Job];
    if (jobs.length === 1) return this.#run([{ ...job, steps: job.steps.slice(0, job.steps.length >> 1) }]);
    await this.#run(jobs.slice(0, jobs.length >> 1));
    await this.#run(jobs.slice(jobs.length >> 1));
  }

  #failures(steps: readonly Step[], cause: unknown): string[] {
    if (!isExpected(cause)) this.host.onError(cause);
    return steps.map((step) => (isRequest(step) ? failureReply(cause, step.writes) : step));
  }
}

function isCausedByOne({ code, retryable }: KvorumError): boolean {
  return code === 'conflict' || (!retryable && code !== 'unauthenticated' && code !== 'closed');
}

function keysText({ steps }: Job): string {
  return [...new Set(steps.flatMap((step) => (isRequest(step) ? step.keys : [])))].join();
}
