/**
 * Runs batches in a worker thread, which is shared fairly among access tokens, and replaces the thread when a step
 * takes too long or crashes it. The thread blocks while a read is made for it. A batch that has waited long ends as
 * `unread` if others need the thread.
 *
 * State: the thread, which starts on first use, and the batches that wait. Invariants: a thread that was stopped gets
 * no further batch; a thread changes its owner only while it is idle.
 */
import type { Worker } from 'node:worker_threads';
import { Gate } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { isRequest } from '../../commands/request.ts';
import type { Reads } from '../../data/draft-host.ts';
import type { Batch } from '../run-batch.ts';
import { pack, unpack } from './pieces.ts';
import type { ReadAnswer, ReadRequest, ThreadOutcome, ThreadTask } from './thread-protocol.ts';
import { HAS_ASSUMED, IS_WAITING, STEP } from './thread-protocol.ts';

export interface ThreadRun {
  readonly account: ClientAccount;
  readonly deadlineMs: number;
  /** Whether the run may assume that keys are absent, instead of reading them. */
  readonly mayAssume: boolean;
  /** Resolves once the batch's `reads` have all of `needs`, and perhaps some of `guesses`. */
  readonly read: (needs: readonly string[], guesses: readonly string[]) => Promise<void>;
}

/**
 * The interval at which a running batch is checked. A tick counts in proportion to the CPU time that the process got,
 * so that neither a pause nor a busy machine stops a script.
 */
const TICK_MS = 50;
/** The ticks that a batch may wait for reads while other batches wait for it. */
const WAITING_TICKS_MAX = 3;

export class BatchThread {
  readonly #startWorker: () => Worker;
  readonly #shared = new Int32Array(new SharedArrayBuffer(12));
  readonly #gate = new Gate(1, 'slow scripts or transactions');
  #worker: Worker | undefined;
  #lender: BatchThread | undefined;
  /** The number of batches that run or wait. */
  #batchCount = 0;
  #isClosed = false;

  constructor(start: () => Worker) {
    this.#startWorker = start;
  }

  /** Runs the batch in the thread. Rejects with `busy` if it gets no slot before `deadlineMs`. */
  run(batch: Batch, run: ThreadRun): Promise<ThreadOutcome> {
    this.#batchCount += 1;
    return this.#gate
      .run(run.account, run.deadlineMs - performance.now(), () => this.#runCopy(batch, run))
      .finally(() => {
        this.#batchCount -= 1;
      });
  }

  /**
   * Makes the first batch take the lender's thread if that is idle. The lender starts another one if it needs it, and
   * otherwise gets this one at the close. A new thread is slow until V8 has optimized its code.
   */
  borrowFrom(lender: BatchThread): void {
    this.#lender = lender;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#lender !== undefined) this.#handOverTo(this.#lender);
    await this.#worker?.terminate();
  }

  /** Moves an idle thread to an owner that is open and has none. */
  #handOverTo(owner: BatchThread): void {
    if (this.#batchCount > 0 || owner.#isClosed || owner.#worker !== undefined) return;
    owner.#worker = this.#worker;
    this.#worker = undefined;
  }

  async #runCopy(whole: Batch, run: ThreadRun): Promise<ThreadOutcome> {
    const unsent = new UnsentReads(whole.reads);
    const steps = whole.steps.map((step) => (isRequest(step) ? { ...step, keys: [], needed: [] } : step));
    const batch = { ...whole, steps };
    if (!batch.isLarge) return this.#runNow(batch, run, unsent);
    const outcome = await this.#runNow((await pack(batch)) as Batch, run, unsent);
    return (await unpack(outcome)) as ThreadOutcome;
  }

  #runNow(batch: Batch, { deadlineMs, mayAssume, read }: ThreadRun, unsent: UnsentReads): Promise<ThreadOutcome> {
    if (this.#isClosed) throw new KvorumError('busy', 'the node is shutting down');
    const shared = this.#shared;
    if (this.#lender !== undefined) this.#lender.#handOverTo(this);
    this.#worker ??= this.#startWorker().on('error', () => undefined);
    const worker = this.#worker;
    return new Promise((resolve, reject) => {
      /** The index of the step whose time `runningTicks` counts. */
      let timedStep = -1;
      let runningTicks = 0;
      let waitingTicks = 0;
      /** The read that the thread waits for. */
      let pendingRead: ReadRequest | undefined;
      /** The read request that the thread was refused. */
      let refusedRead: ReadRequest | undefined;
      const answer = (request: ReadRequest, isRead: boolean): void => {
        if (request !== pendingRead) return;
        pendingRead = undefined;
        refusedRead = isRead ? undefined : request;
        const message: ReadAnswer = isRead ? unsent.take() : false;
        worker.postMessage(message);
        Atomics.store(shared, IS_WAITING, 0);
        Atomics.notify(shared, IS_WAITING);
      };
      let lastCpuMs = cpuMs();
      const onTick = (): void => {
        const nowCpuMs = cpuMs();
        const cpuShare = Math.min(1, (nowCpuMs - lastCpuMs) / TICK_MS);
        lastCpuMs = nowCpuMs;
        if (pendingRead !== undefined) {
          waitingTicks += 1;
          const holdsOthersUp = waitingTicks >= WAITING_TICKS_MAX && this.#batchCount > 1;
          if (holdsOthersUp || performance.now() > deadlineMs) answer(pendingRead, false);
        } else if (Atomics.load(shared, IS_WAITING) === 0) {
          const index = Atomics.load(shared, STEP);
          if (index !== timedStep) runningTicks = 0;
          timedStep = index;
          runningTicks += cpuShare;
          if (index >= 0 && runningTicks > batch.runMs / TICK_MS) stop(`it ran for more than ${batch.runMs / 1000} s`);
        }
      };
      const timer = setInterval(onTick, TICK_MS);
      const stopListening = (): void => {
        clearInterval(timer);
        pendingRead = undefined;
        worker.off('message', onMessage).off('error', onError).off('exit', onExit);
      };
      const stop = (reason: string): void => {
        stopListening();
        this.#worker = undefined;
        const index = Atomics.load(shared, STEP);
        // The thread must be gone before the next one shares the memory.
        void worker.terminate().then(() => {
          if (this.#isClosed) reject(new KvorumError('unavailable', 'the node is shutting down'));
          else if (Atomics.load(shared, HAS_ASSUMED) === 1) resolve({ type: 'assumed', keys: [], expected: [] });
          else if (refusedRead !== undefined) resolve({ type: 'unread', needs: [...refusedRead.needs] });
          else if (index >= 0) resolve({ type: 'stopped', index, reason });
          else reject(new KvorumError('unavailable', `the thread for scripts did not start: ${reason}`));
        });
      };
      const onMessage = (message: ThreadOutcome | ReadRequest): void => {
        if (message.type === 'read') {
          pendingRead = message;
          read(message.needs, message.guesses).then(
            () => answer(message, true),
            () => answer(message, false),
          );
        } else {
          stopListening();
          resolve(message);
        }
      };
      const onError = ({ message }: Error): void => stop(message.includes('OOM') ? 'it ran out of memory' : message);
      const onExit = (): void => stop('its thread has ended');
      Atomics.store(shared, STEP, -1);
      Atomics.store(shared, IS_WAITING, 0);
      Atomics.store(shared, HAS_ASSUMED, 0);
      worker.on('message', onMessage).on('error', onError).on('exit', onExit);
      worker.postMessage({ batch, mayAssume, shared } satisfies ThreadTask);
    });
  }
}

/** Returns the CPU time of the process. Node.js 20 has no such clock for one thread. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

/** Tracks the reads that have arrived since the batch was sent. A map keeps them in the order of their arrival. */
class UnsentReads {
  readonly #reads: Reads;
  readonly #entries: ReturnType<Reads['entries']>;
  readonly #sentAtStart: number;
  #position = 0;

  constructor(reads: Reads) {
    this.#reads = reads;
    this.#entries = reads.entries();
    this.#sentAtStart = reads.size;
  }

  take(): Exclude<ReadAnswer, false> {
    const unsent: Exclude<ReadAnswer, false> = [];
    // The iterator must not reach its end, where it would stop seeing new entries.
    for (; this.#position < this.#reads.size; this.#position += 1) {
      const { value } = this.#entries.next();
      if (value !== undefined && this.#position >= this.#sentAtStart) unsent.push(value);
    }
    return unsent;
  }
}
