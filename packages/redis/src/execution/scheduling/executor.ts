/**
 * Executes the jobs of one caller's connections. A job is a run of one connection's steps, which take effect in order
 * and together.
 *
 * A batch that fails because of one request is split until that request fails alone. If a job is split, only its first
 * part is answered, and the connection submits the rest again when its client has read enough. A batch that has filled
 * the key of a blocked client is answered after that client's pop.
 *
 * Invariant: each step gets one reply.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { KvorumError } from '@kvorum/common';
import { checkInvariant, hiddenKinds } from '@kvorum/common/internal';
import type { Request, Step } from '../../commands/request.ts';
import { isRequest, reduce } from '../../commands/request.ts';
import { encodeReply } from '../../resp/encode-reply.ts';
import type { Reply } from '../../resp/reply.ts';
import { partitionOf } from '../../data/placement.ts';
import { toBytes } from '../../resp/reply.ts';
import { failureReplies, isExpected, isNotApplied } from '../failures.ts';
import type { TransactionHost } from '../transaction/host.ts';
import type { LargeRequests } from '../transaction/large-requests.ts';
import { exceeds, transact } from '../transaction/transact.ts';
import type { Queued } from './key-queues.ts';
import { KeyQueues } from './key-queues.ts';
import { callNatively } from './native-calls.ts';

export interface ExecutorHost extends TransactionHost {
  readonly large: LargeRequests;
  readonly onError: (error: unknown) => void;
}

interface Job extends Queued {
  readonly steps: readonly Step[];
  readonly extend: (() => void) | undefined;
  /** Aborts when the connection closes. Only a job that writes nothing has it, and such a job joins no batch. */
  readonly closed: AbortSignal | undefined;
  readonly answer: (replies: string[]) => void;
  readonly isAnswered: () => boolean;
}

const BLIND_KEYS_MIN = 4;
/**
 * The prefix of the queues whose jobs form batches although they have no key in common. No key of a request has this
 * prefix.
 */
const BLIND_QUEUE_PREFIX = hiddenKinds.temporary;

export class Executor {
  readonly host: ExecutorHost;
  /** The size of the running jobs whose connections have closed. */
  abandonedBytes = 0;
  readonly #queues = new KeyQueues<Job>((jobs, takeMore) => this.#run(jobs, takeMore));

  constructor(host: ExecutorHost) {
    this.host = host;
  }

  /**
   * Executes a prefix of the steps, at least one, and resolves with their encoded replies. The remaining steps have had
   * no effect. While the job waits for a reservation, `extend` is called, and may append to `steps`. Steps that
   * write nothing stop waiting for memory when `closed` aborts.
   */
  execute(steps: readonly Step[], extend?: () => void, closed?: AbortSignal): Promise<string[]> {
    const [first] = steps as readonly [Step];
    if (steps.length > 1 || !isRequest(first) || this.#mustQueue(first)) return this.#submit(steps, extend, closed);
    const onReply = (reply: Reply | undefined): Promise<string[]> | string[] =>
      reply === undefined ? this.#submit(steps, extend, closed) : [encodeReply(reply, first.protocol)];
    const nativeCall = callNatively(this.host, first);
    if (nativeCall === undefined) return this.#submit(steps, extend, closed);
    return nativeCall.then(onReply, (cause: unknown) => this.#failureReplies(steps, cause));
  }

  /**
   * Whether the request must not be a native call. A native write would make the running transaction on its key start
   * again.
   */
  #mustQueue({ writes, keys }: Request): boolean {
    return writes && keys.length === 1 && this.#queues.isTaken(keys[0] as string);
  }

  #submit(steps: readonly Step[], extend: Job['extend'], closed: Job['closed']): Promise<string[]> {
    const requests = steps.filter(isRequest);
    const keys = this.#keysToQueueAt(requests);
    const writes = requests.some((request) => request.writes);
    const bytes = requests.reduce((sum, request) => sum + request.bytes, 0);
    return new Promise((resolve) => {
      const answer = (replies: string[]): void => {
        resolve(replies);
        // Dropping `resolve` frees the replies. The job lives as long as its batch, and would retain them through the
        // promise.
        resolve = ignoreReplies;
      };
      const isAnswered = (): boolean => resolve === ignoreReplies;
      const isUrgent = requests[0]?.isWoken === true;
      const job = { steps, keys, bytes, extend, answer, isAnswered, isUrgent, closed: writes ? undefined : closed };
      if (requests.length === 0) answer(steps as string[]);
      else if (keys.length === 0) void this.#run([job]);
      // Pipelines of blind writes are batched across connections. They cannot conflict, and the extra writes add little
      // to the cost of a two-phase commit.
      else if (keys.length >= BLIND_KEYS_MIN && requests.every(isBlind))
        this.#queues.add({ ...job, keys: [...keys, BLIND_QUEUE_PREFIX + this.#onlyPartitionOf(keys)] });
      else this.#queues.add(job);
    });
  }

  /** Returns the keys of the requests that write. Large requests have a queue of their own. */
  #keysToQueueAt(requests: readonly Request[]): string[] {
    const keys = new Set<string>();
    for (const request of requests) {
      if (!request.writes || exceeds(request, this.host.runners.limits)) continue;
      for (const key of request.keys) keys.add(key);
    }
    return [...keys];
  }

  /**
   * Returns the partition of the keys; empty if there are several. The writes of one partition need no two-phase
   * commit, and must not wait for other partitions.
   */
  #onlyPartitionOf(keys: readonly string[]): string {
    const { shape } = this.host.store.services.cluster;
    if (shape === undefined) return '';
    const first = partitionOf(toBytes(keys[0] as string), shape);
    return keys.every((key) => partitionOf(toBytes(key), shape) === first) ? String(first) : '';
  }

  async #run(initialJobs: readonly Job[], takeMore?: () => Job[]): Promise<void> {
    const jobs = [...initialJobs];
    const steps: Step[] = [];
    for (const job of jobs) steps.push(...job.steps);
    const grow = (): void => {
      // Only a lone job may grow, because the steps of a job must be adjacent in the batch.
      if (jobs.length === 1) {
        const loneJob = jobs[0] as Job;
        loneJob.extend?.();
        steps.push(...loneJob.steps.slice(steps.length));
      }
      for (const job of takeMore?.() ?? []) {
        jobs.push(job);
        steps.push(...job.steps);
      }
    };
    try {
      const result = await transact(this.host, this.host.large, { steps, onWaited: grow, signal: jobs[0]?.closed });
      // An `await` would retain the error while the jobs wait again. Its stack holds all that the attempt has read.
      if (result.type === 'failed') return this.#splitOrFail(jobs, steps, result.cause);
      const { blocked } = this.host.store.services;
      blocked.onGroupReads(result.groupReads);
      const served = result.filled.size === 0 ? undefined : blocked.serve(result.filled.keys(), steps);
      if (served === undefined) return this.#answer(jobs, result.replies);
      void served.then(() => this.#answer(jobs, result.replies));
      // The pop must be queued before the batch releases its keys.
      await nextTurn();
    } catch (bug) {
      this.#fail(jobs, bug);
    }
  }

  /** Runs a failed batch again in a smaller form if that can help. Otherwise it answers the jobs with the failure. */
  async #splitOrFail(jobs: readonly Job[], steps: readonly Step[], cause: unknown): Promise<void> {
    if (isNotApplied(cause)) {
      if (isCausedByOneRequest(cause) && steps.length > 1) return this.#runInHalves(jobs);
      if (cause.reason === 'quota') {
        const wasReduced = steps.some(reduce);
        if (wasReduced) return this.#run(jobs);
      }
      if (differInKeys(jobs)) {
        // Each job runs again alone, because only some of the partitions may be unavailable.
        await Promise.all(jobs.map((job) => this.#run([job])));
        return;
      }
    }
    this.#fail(jobs, cause);
  }

  #fail(jobs: readonly Job[], cause: unknown): void {
    for (const job of jobs) job.answer(this.#failureReplies(job.steps, cause));
  }

  /** Gives each job its replies. A job for which no reply is left has not run, and is submitted again. */
  #answer(jobs: readonly Job[], replies: string[]): void {
    for (const { steps, extend, closed, answer, isAnswered } of jobs) {
      checkInvariant(!isAnswered(), 'each step gets one reply');
      const ownReplies = replies.splice(0, steps.length);
      if (ownReplies.length > 0) answer(ownReplies);
      else void this.#submit(steps, extend, closed).then(answer);
    }
    checkInvariant(replies.length === 0, 'each step gets one reply');
  }

  async #runInHalves(jobs: readonly Job[]): Promise<void> {
    if (jobs.length === 1) {
      const job = jobs[0] as Job;
      const firstHalf = job.steps.slice(0, Math.floor(job.steps.length / 2));
      return this.#run([{ ...job, extend: undefined, steps: firstHalf }]);
    }
    const middle = Math.floor(jobs.length / 2);
    await this.#run(jobs.slice(0, middle));
    await this.#run(jobs.slice(middle));
  }

  #failureReplies(steps: readonly Step[], cause: unknown): string[] {
    if (!isExpected(cause)) this.host.onError(cause);
    return failureReplies(steps, cause);
  }
}

function ignoreReplies(): void {}

function isBlind({ needed, commands }: Request): boolean {
  if (needed.length > 0) return false;
  const commandName = commands[0]?.[0] ?? '';
  return !commandName.startsWith('eval');
}

function isCausedByOneRequest({ code, retryable }: KvorumError): boolean {
  return code === 'conflict' || (!retryable && code !== 'unauthenticated' && code !== 'closed');
}

function differInKeys(jobs: readonly Job[]): boolean {
  return jobs.length > 1 && new Set(jobs.map(keysText)).size > 1;
}

function keysText({ steps }: Job): string {
  const keys = steps.flatMap((step) => (isRequest(step) ? step.keys : []));
  return [...new Set(keys)].join();
}
