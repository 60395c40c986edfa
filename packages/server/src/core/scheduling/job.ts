/**
 * Runs a node's background work. The work is a generator that yields each wait, so its code reads in the order of its
 * effects. A run that is ended early continues in its `finally` blocks, which must not wait.
 *
 * State: the run in progress, and its wait. Invariants: a job has at most one run; a run that has ended is never
 * resumed; an idle job has no timer.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { AppliedStateStorage } from '../storage/storage-ports.ts';

type Wait =
  | { readonly type: 'sleep'; readonly ms: number | undefined }
  | { readonly type: 'callback'; readonly begin: (resume: (result: unknown) => void) => void }
  | { readonly type: 'abandon' };

export type Work<Result = void> = Generator<Wait, Result, unknown>;

interface JobOwner {
  run(): Work;
  /** Asked after each wait. False ends the run. */
  mayGoOn?(): boolean;
  /** Called after each run, unless the job was stopped. It may start the next. */
  onEnd?(): void;
}

export class Job {
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #owner: JobOwner;
  #run: Work | undefined;
  /** Undefined while the run's own code executes. */
  #wait: Wait | undefined;
  #cancelTimer: CancelTimer | undefined;
  #isStopped = false;

  constructor(clock: Pick<Clock, 'setTimer'>, owner: JobOwner) {
    this.#clock = clock;
    this.#owner = owner;
  }

  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  /** Begins a run, up to its first wait. Does nothing if one is in progress. */
  start(): void {
    if (this.#run !== undefined || this.#isStopped) return;
    this.#run = this.#owner.run();
    this.#advance(this.#run);
  }

  /** Ends the run's `sleep`, if it is in one. */
  wake(): void {
    if (this.#wait?.type === 'sleep') this.#resume(this.#wait);
  }

  /** Ends the run, and lets no other begin. */
  stop(): void {
    this.#isStopped = true;
    if (this.#wait !== undefined) this.#end();
  }

  #advance(run: Work, result?: unknown): void {
    const { done, value: wait } = run.next(result);
    if (done === true || wait.type === 'abandon' || this.#isStopped) return this.#end();
    this.#wait = wait;
    if (wait.type === 'callback') wait.begin((value) => this.#resume(wait, value));
    else if (wait.ms !== undefined) this.#cancelTimer = this.#clock.setTimer(wait.ms, () => this.#resume(wait));
  }

  #resume(wait: Wait, result?: unknown): void {
    if (wait !== this.#wait) return;
    this.#endWait();
    if (this.#owner.mayGoOn?.() === false) this.#end();
    else this.#advance(this.#run as Work, result);
  }

  #endWait(): void {
    this.#wait = undefined;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  #end(): void {
    this.#endWait();
    this.#run?.return();
    this.#run = undefined;
    if (!this.#isStopped) this.#owner.onEnd?.();
  }
}

/** Waits until the job is woken, and at most for `ms`. */
export function* sleep(ms?: number): Work {
  yield { type: 'sleep', ms };
}

/** Waits until `resume` is called, which `begin` may do at once. */
export function* waitFor<Result = void>(begin: (resume: (result: Result) => void) => void): Work<Result> {
  return (yield { type: 'callback', begin }) as Result;
}

/** Begins a wait for each item at once, and returns their results in order. */
export function waitForAll<Item, Result = void>(
  items: readonly Item[],
  begin: (item: Item, done: (result: Result) => void) => void,
): Work<Result[]> {
  return waitFor((resume) => {
    const results: Result[] = [];
    let left = items.length;
    if (left === 0) resume(results);
    for (const [at, item] of items.entries())
      begin(item, (result) => {
        results[at] = result;
        left -= 1;
        if (left === 0) resume(results);
      });
  });
}

/** Ends the run. */
export function* abandon(): Work {
  yield { type: 'abandon' };
}

/** Reads the storage without blocking the node: a read that meets a cold block is run again once that is loaded. */
export function* readStored<Result extends object>(
  storage: Pick<AppliedStateStorage, 'prefetch'>,
  read: () => Result,
  isUrgent = false,
): Work<Result> {
  let onLoaded: (() => void) | undefined;
  const prefetcher = new Prefetcher(storage, () => onLoaded?.(), isUrgent);
  for (;;) {
    const result = prefetcher.read(read);
    if (result !== undefined) return result;
    yield* waitFor((resume) => (onLoaded = resume));
  }
}
