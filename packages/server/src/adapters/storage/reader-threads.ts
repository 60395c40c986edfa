/**
 * Threads that read files. They are not libuv's, which the WAL needs and which cannot time a read.
 *
 * State: the threads, each with its reads in order. A thread starts when reads are both slow and waiting, and ends when
 * all are idle. Threads only save time: after one has failed, the node goes on with the others, or with synchronous
 * reads, and starts none for a while.
 */
import type * as Fs from 'node:fs';
import type * as Threads from 'node:worker_threads';
import type { Worker } from 'node:worker_threads';
import { defaultLimits } from '@kvorum/common';
import { startThread } from '../process/start-thread.ts';
import type { StorageView } from './storage-files.ts';

interface FileRead {
  readonly descriptor: number;
  readonly position: number;
  readonly length: number;
}

export interface ReadOutcome {
  /** Undefined if the read failed or was short. */
  readonly bytes: Uint8Array | undefined;
  readonly durationMs: number;
}

/** Reads in the background. */
export interface Readers {
  /** Whether `read` may be called. */
  readonly hasRoom: boolean;
  /** How long the oldest read in progress has taken. */
  readonly longestMs: number;
  read(view: StorageView, position: number, length: number, done: (outcome: ReadOutcome) => void): void;
  /** Ends the readers. The reads in flight fail. */
  close(): Promise<void>;
}

interface Thread {
  readonly worker: Worker;
  readonly waiting: ((outcome: ReadOutcome) => void)[];
  /** The reads that have not been posted to the thread yet. */
  readonly unsent: FileRead[];
  isOnline: boolean;
  /** When it last answered, or was given work. */
  sinceMs: number;
}

/**
 * How many reads are queued per thread, to keep it busy while the event loop is. An urgent read may wait behind this
 * many.
 */
const DEPTH = 8;
/** A faster read does not justify another thread. */
const SLOW_READ_MS = 0.1;
/**
 * The part of the descriptor limit that allows one thread. A thread takes four, so the threads use an eighth of
 * storage's reserve.
 */
const DESCRIPTOR_LIMIT_PER_THREAD = 128;
const YOUNG_GENERATION_MIB = 1;
/**
 * How long idle threads stay. Starting the threads takes far more CPU time than a burst of reads, so they outlast the
 * pauses of a periodic load.
 */
const IDLE_MS = 120_000;
const RETRY_MS = 60_000;
const FAILED: ReadOutcome = { bytes: undefined, durationMs: 0 };

/**
 * Runs in the thread, from its source text: it must use nothing but its arguments and globals. A message costs more CPU
 * time than a read, so a busy thread answers `batchMax` reads at a time.
 */
function serve({ parentPort, receiveMessageOnPort }: typeof Threads, { readSync }: typeof Fs, batchMax: number): void {
  const port = parentPort as Threads.MessagePort;
  const outcomeOf = ({ descriptor, position, length }: FileRead): ReadOutcome => {
    const bytes = new Uint8Array(length);
    const startedMs = performance.now();
    try {
      const isWhole = readSync(descriptor, bytes, 0, length, position) === length;
      return { bytes: isWhole ? bytes : undefined, durationMs: performance.now() - startedMs };
    } catch {
      // The event loop repeats the read, and reports the error.
      return { bytes: undefined, durationMs: 0 };
    }
  };
  port.on('message', (reads: FileRead[]) => {
    const outcomes: ReadOutcome[] = [];
    for (let read = reads.shift(); read !== undefined; read = reads.shift()) {
      outcomes.push(outcomeOf(read));
      if (reads.length === 0) reads.push(...((receiveMessageOnPort(port)?.message ?? []) as FileRead[]));
      if (reads.length > 0 && outcomes.length < batchMax) continue;
      const buffers = outcomes.flatMap(({ bytes }) => (bytes ? [bytes.buffer as ArrayBuffer] : []));
      port.postMessage(outcomes.splice(0), buffers);
    }
  });
}

export class ReaderThreads implements Readers {
  readonly #warn: (message: string) => void;
  readonly #threadsMax: number;
  readonly #startThread: typeof startThread;
  #failedMs = -Infinity;
  readonly #threads: Thread[] = [];
  #idle: NodeJS.Timeout | undefined;

  constructor(
    warn: (message: string) => void,
    descriptorsMax = Infinity,
    start = startThread,
    threadsMax = defaultLimits.readerThreadsMax,
  ) {
    this.#startThread = start;
    this.#warn = warn;
    this.#threadsMax = Math.max(1, Math.min(threadsMax, Math.floor(descriptorsMax / DESCRIPTOR_LIMIT_PER_THREAD)));
  }

  get hasRoom(): boolean {
    return (this.#leastBusy()?.waiting.length ?? 0) < DEPTH;
  }

  get longestMs(): number {
    const busy = this.#threads.filter(({ waiting, isOnline }) => isOnline && waiting.length > 0);
    return Math.max(0, ...busy.map(({ sinceMs }) => performance.now() - sinceMs));
  }

  read({ descriptor }: StorageView, position: number, length: number, done: (outcome: ReadOutcome) => void): void {
    const thread = this.#leastBusy() ?? this.#start();
    if (thread === undefined) {
      setImmediate(done, FAILED);
      return;
    }
    if (thread.waiting.push(done) === 1) thread.sinceMs = performance.now();
    if (thread.unsent.push({ descriptor: descriptor as number, position, length }) > 1) return;
    queueMicrotask(() => thread.worker.postMessage(thread.unsent.splice(0)));
    this.#idle ??= setInterval(() => this.#endIfIdle(), IDLE_MS).unref();
    this.#idle.refresh();
  }

  /** Ends the threads to save their memory, and starts none for a while. */
  suspend(): void {
    this.#failedMs = performance.now();
    if (this.#threads.length > 0) void this.close();
  }

  async close(): Promise<void> {
    clearInterval(this.#idle);
    this.#idle = undefined;
    const threads = this.#threads.splice(0);
    await Promise.all(threads.map(({ worker }) => worker.removeAllListeners('message').terminate()));
    for (const done of threads.flatMap(({ waiting }) => waiting)) done(FAILED);
  }

  /** A thread that is still starting gets reads only if it is the first. */
  #leastBusy(): Thread | undefined {
    let [least] = this.#threads;
    for (const thread of this.#threads)
      if (thread.isOnline && thread.waiting.length < (least as Thread).waiting.length) least = thread;
    return least;
  }

  #start(): Thread | undefined {
    if (this.#threads.length >= this.#threadsMax || performance.now() - this.#failedMs < RETRY_MS) return undefined;
    const source = `(${serve.toString()})(require('node:worker_threads'), require('node:fs'), ${DEPTH / 2})`;
    let worker: Worker;
    try {
      worker = this.#startThread('kvorum reader', source, YOUNG_GENERATION_MIB);
    } catch (error) {
      this.#onFailure(error as Error);
      return undefined;
    }
    const thread: Thread = { worker, waiting: [], unsent: [], isOnline: false, sinceMs: 0 };
    worker.once('online', () => Object.assign(thread, { isOnline: true, sinceMs: performance.now() }));
    worker.on('message', (outcomes: ReadOutcome[]) => outcomes.forEach((outcome) => this.#onRead(thread, outcome)));
    worker.on('error', (error) => this.#onFailure(error));
    worker.on('exit', () => this.#onExit(thread));
    this.#threads.push(thread);
    return thread;
  }

  #onFailure({ message }: Error): void {
    this.#failedMs = performance.now();
    this.#warn(
      `a thread that reads the state has failed (${message}), so a slow disk may delay all requests; ` +
        'check the limits on memory, threads and open files',
    );
  }

  #onExit(thread: Thread): void {
    const place = this.#threads.indexOf(thread);
    if (place < 0) return;
    this.#threads.splice(place, 1);
    for (const done of thread.waiting) done(FAILED);
  }

  #onRead(thread: Thread, outcome: ReadOutcome): void {
    const done = thread.waiting.shift();
    thread.sinceMs = performance.now();
    const isBehind = outcome.durationMs > SLOW_READ_MS && this.#threads.every(({ waiting }) => waiting.length > 0);
    if (isBehind) this.#start();
    done?.(outcome);
  }

  #endIfIdle(): void {
    if (this.#threads.every(({ waiting }) => waiting.length === 0)) void this.close();
  }
}
