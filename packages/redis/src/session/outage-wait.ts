/**
 * Makes an outage, an overload or a held key look like a slow server: a connection's work that would fail with TRYAGAIN
 * is repeated for `redisWaitMs`. Redis clients take an unknown error for a fault of the program, and some resend their
 * commands after a closed connection.
 *
 * Waiting is the only response that all clients survive. An error would end a Celery worker, and make Bull fail a
 * finished job. A closed connection would make ioredis resend a write, and LOADING would break programs that expect
 * TRYAGAIN.
 *
 * State: the running job, and whether the connection is ending. Invariants: work is repeated only after a failure that
 * applied nothing, and only while its client is there; once work has failed for a client that has left, none of that
 * client's later writes starts.
 */
import { KvorumError } from '@kvorum/common';
import type { Replies } from '../execution/failures.ts';
import { failureReply } from '../execution/failures.ts';
import type { OrphanedJobs, RunningJob } from '../services/orphaned-jobs.ts';

const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 1000;
const LEFT = new KvorumError('unavailable', 'the client ended the connection during an outage');

export class OutageWait {
  job: RunningJob | undefined;
  /** Why no further write may start. */
  refusal: KvorumError | undefined;
  readonly #waitMs: number;
  readonly #orphans: OrphanedJobs;
  #isInterrupted = false;
  #hasClientLeft = false;
  #endPause: (() => void) | undefined;

  constructor(waitMs: number, orphans: OrphanedJobs) {
    this.#waitMs = waitMs;
    this.#orphans = orphans;
  }

  /** Runs the work, and repeats it while it fails and time is left. Resolves with the result of the last attempt. */
  async run<Result>(work: () => Promise<Result>, hasFailed: (result: Result) => boolean): Promise<Result> {
    return this.retry(performance.now(), await work(), work, hasFailed);
  }

  /** Like `run`, after a first attempt. */
  async retry<Result>(
    startMs: number,
    result: Result,
    work: () => Result | Promise<Result>,
    hasFailed: (result: Result) => boolean,
  ): Promise<Result> {
    for (let pauseMs = PAUSE_MS_MIN; hasFailed(result); pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
      const isOver = performance.now() >= startMs + this.#waitMs;
      if (!isOver && !this.#isInterrupted) await this.#pause(pauseMs);
      if (this.#hasClientLeft) this.refusal = LEFT;
      if (isOver || this.#isInterrupted) break;
      result = await work();
    }
    return result;
  }

  /** Registers the running job. `end` must follow. */
  begin(job: RunningJob): void {
    this.job = job;
    if (this.#hasClientLeft) this.#orphans.add(job);
  }

  /** Ends the job. Returns the replies, with an error for each request that was withdrawn. */
  end(job: RunningJob, replies: Replies): Replies {
    this.job = undefined;
    if (!this.#hasClientLeft) return replies;
    this.#orphans.delete(job);
    if (!job.isWithdrawn) return replies;
    this.refusal = LEFT;
    return replies.map((reply) => reply || failureReply(LEFT, false));
  }

  /** Stops all repeats, because the connection is ending. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#endPause?.();
  }

  /** Notes that the client has closed the socket, or only its own side; a server cannot tell which. */
  onClientLeft(): void {
    if (this.#hasClientLeft || this.#waitMs === 0) return;
    this.#hasClientLeft = true;
    if (this.job !== undefined) this.#orphans.add(this.job);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#endPause = resolve;
      setTimeout(resolve, ms).unref();
    });
  }
}
