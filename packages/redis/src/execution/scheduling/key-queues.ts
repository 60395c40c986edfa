/**
 * Queues the jobs that write the same key, and starts a whole queue as one batch, so that a hot key costs few commits
 * and conflicts.
 *
 * The queues only save retries: the commit still checks every read. So a batch that makes no progress releases its
 * keys.
 *
 * State: the jobs that run or wait. Invariant: only an urgent job overtakes an earlier one that shares a key with it.
 */
import { KeyQueue } from '@kvorum/client/internal';
import { BATCH_BYTES_MAX, BATCH_KEYS_MAX } from '../../limits.ts';

export interface Queued {
  readonly keys: readonly string[];
  readonly bytes: number;
  /** Whether the job has waited elsewhere already, as the pop of a blocked client has. */
  readonly isUrgent?: boolean;
}

/**
 * Runs a batch, and must not reject. Before another attempt it calls `takeMore`, which extends the batch's hold on its
 * keys and returns the waiting jobs that join the batch.
 */
type Run<Job> = (jobs: readonly Job[], takeMore: () => Job[]) => Promise<void>;

/** How long a batch without progress holds its keys: longer than it waits for the reservation of another gateway. */
const HOLD_MS_MAX = 1000;

export class KeyQueues<Job extends Queued> {
  readonly #run: Run<Job>;
  readonly #queue = new KeyQueue<Job>();

  constructor(run: Run<Job>) {
    this.#run = run;
  }

  isTaken(key: string): boolean {
    return this.#queue.firstAt(key) !== undefined;
  }

  add(job: Job): void {
    let hasWaited = false;
    this.#queue.join(job, () => this.#start(job, hasWaited));
    hasWaited = true;
  }

  #start(first: Job, hasWaited: boolean): void {
    const batch = new Set([first]);
    let keyCount = first.keys.length;
    let bytes = first.bytes;
    const admit = (job: Job): boolean => {
      keyCount += job.keys.length;
      bytes += job.bytes;
      return keyCount <= BATCH_KEYS_MAX && bytes <= BATCH_BYTES_MAX;
    };
    const releaseKeys = (): void => {
      clearTimeout(holdTimer);
      this.#queue.leave(...batch);
      batch.clear();
    };
    const takeMore = (): Job[] => {
      const sizeBefore = batch.size;
      if (sizeBefore === 0) return [];
      this.#queue.gather(batch, admit);
      holdTimer.refresh();
      return [...batch].slice(sizeBefore);
    };
    const holdTimer = setTimeout(releaseKeys, HOLD_MS_MAX);
    if (hasWaited) this.#queue.gather(batch, admit);
    void this.#run([...batch], takeMore).then(releaseKeys);
  }
}
