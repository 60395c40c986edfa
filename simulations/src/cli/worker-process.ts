/**
 * Runs tasks one after another in a child process. The process starts with the first task, and restarts if it dies. A
 * run that ends its process counts as failed.
 */
import type { ChildProcess } from 'node:child_process';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { duration } from './figures.ts';
import type { RunTask } from './run-tasks.ts';
import type { Outcome, Task } from './task.ts';
import { unfinished } from './task.ts';

/**
 * The V8 flags of a worker. A run makes much short-lived garbage, so a larger young generation saves time. It runs long
 * enough that type feedback pays from a function's first call. Each job has one core, so it collects garbage on its
 * main thread.
 */
export const NODE_FLAGS = ['--max-semi-space-size=64', '--no-lazy-feedback-allocation', '--single-threaded-gc'];
/** Far longer than any run takes. A run that exceeds it counts as endless. */
const RUN_MS_MAX = 10 * 60_000;
const LAST_WORDS_MAX = 2000;

const running = new Set<ChildProcess>();

/** Waits until the processes of all workers have ended. The caller closes the workers first. */
export async function workersEnded(): Promise<void> {
  await Promise.allSettled([...running].map((child) => once(child, 'close')));
}

export interface WorkerOptions {
  readonly entry?: URL;
  readonly runMsMax?: number;
}

/** A worker's entry decides what else its tasks hold. */
type AnyTask = Pick<Task, 'repeat'>;

interface Pending {
  readonly task: AnyTask;
  readonly settle: (outcome: Outcome | undefined) => void;
  readonly fail: (error: Error) => void;
}

export class WorkerProcess {
  readonly #entry: URL;
  readonly #runMsMax: number;
  #child: ChildProcess | undefined;
  #ready = false;
  #tookTooLong = false;
  #lastWords = '';
  #pending: Pending | undefined;
  #closed = false;

  constructor(options: WorkerOptions = {}) {
    this.#entry = options.entry ?? new URL('worker.js', import.meta.url);
    this.#runMsMax = options.runMsMax ?? RUN_MS_MAX;
  }

  /** Resolves to undefined if the worker is closed before the task ends. Rejects if the process cannot be started. */
  async run(task: AnyTask): Promise<Outcome | undefined> {
    if (this.#closed) return undefined;
    if (this.#pending !== undefined) throw new Error('a worker runs one task at a time');
    const child = (this.#child ??= this.#start());
    const timer = setTimeout(() => {
      this.#tookTooLong = true;
      child.kill('SIGKILL');
    }, this.#runMsMax);
    try {
      return await new Promise((settle, fail) => {
        this.#pending = { task, settle, fail };
        // If the process has already ended, its `close` event reports that. The callback only suppresses the error.
        child.send(task, () => undefined);
      });
    } finally {
      clearTimeout(timer);
      this.#pending = undefined;
    }
  }

  close(): void {
    this.#closed = true;
    this.#child?.kill('SIGKILL');
    this.#pending?.settle(undefined);
  }

  #start(): ChildProcess {
    this.#ready = false;
    this.#tookTooLong = false;
    this.#lastWords = '';
    const child = fork(this.#entry, [], { execArgv: NODE_FLAGS, stdio: ['ignore', 'inherit', 'pipe', 'ipc'] });
    running.add(child);
    child.stderr?.setEncoding('utf8');
    child.stderr?.on('data', (text: string) => {
      this.#lastWords = (this.#lastWords + text).slice(-LAST_WORDS_MAX);
    });
    child.on('message', (message) => {
      if (message === 'ready') this.#ready = true;
      else this.#pending?.settle(message as Outcome);
    });
    child.on('error', (error) => this.#pending?.fail(error));
    child.on('close', (code, signal) => {
      running.delete(child);
      this.#child = undefined;
      this.#ended(signal ?? `exit status ${code ?? 'unknown'}`);
    });
    return child;
  }

  #ended(how: string): void {
    const pending = this.#pending;
    if (pending === undefined) return;
    const words = this.#lastWords.trim();
    const told = words === '' ? '' : `\n${words}`;
    if (this.#tookTooLong) {
      pending.settle(unfinished(pending.task, `the run did not end within ${duration(this.#runMsMax)}${told}`));
    } else if (this.#ready) {
      pending.settle(unfinished(pending.task, `the process of the run died: ${how}${told}`));
    } else {
      pending.fail(new Error(`a process for the runs could not be started: ${how}${told}`));
    }
  }
}

/** Calls `use` with one lane per job. Closes the workers afterwards, or as soon as the signal is aborted. */
export async function withWorkers<T>(
  jobs: number,
  signal: AbortSignal,
  use: (lanes: readonly RunTask<AnyTask>[]) => Promise<T>,
  options: WorkerOptions = {},
): Promise<T> {
  const workers = Array.from({ length: jobs }, () => new WorkerProcess(options));
  const close = (): void => {
    for (const worker of workers) worker.close();
  };
  signal.addEventListener('abort', close);
  try {
    return await use(workers.map((worker) => (task) => worker.run(task)));
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}
