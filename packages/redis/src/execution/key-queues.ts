/**
 * Queues the jobs that write the same key, and starts a whole queue as one batch, so that a hot key costs few commits and conflicts.
 *
 * The queues only save retries: the commit still checks every read. So a batch that takes long gives up its keys, and a job that keeps
 * finding one of its keys taken starts anyway.
 *
 * State: for each key, the latest batch that holds it, with the jobs that wait for that batch. Invariant: a job waits for one batch.
 */
import { BATCH_BYTES_MAX, BATCH_KEYS_MAX } from '../limits.ts';

export interface Queued {
  readonly keys: readonly string[];
  readonly bytes: number;
  /** The batches that it has waited for. */
  waits: number;
}

const HOLD_MS_MAX = 250;
const WAITS_MAX = 3;

export class KeyQueues<Job extends Queued> {
  readonly #run: (jobs: readonly Job[]) => Promise<void>;
  readonly #queues = new Map<string, Job[]>();

  /** `run` must not reject. */
  constructor(run: (jobs: readonly Job[]) => Promise<void>) {
    this.#run = run;
  }

  isHeld(key: string): boolean {
    return this.#queues.has(key);
  }

  add(job: Job): void {
    this.#start([job]);
  }

  #start(jobs: readonly Job[]): void {
    const batch: Job[] = [];
    const waiting: Job[] = [];
    let [keys, bytes] = [0, 0];
    for (const job of jobs) {
      const held = job.waits < WAITS_MAX ? job.keys.find((key) => this.#queues.has(key)) : undefined;
      job.waits += 1;
      if (held !== undefined) {
        this.#queues.get(held)?.push(job);
        continue;
      }
      [keys, bytes] = [keys + job.keys.length, bytes + job.bytes];
      (batch.length === 0 || (keys <= BATCH_KEYS_MAX && bytes <= BATCH_BYTES_MAX) ? batch : waiting).push(job);
    }
    if (batch.length > 0) this.#hold(batch, waiting);
  }

  #hold(batch: readonly Job[], waiting: Job[]): void {
    for (const job of batch) for (const key of job.keys) this.#queues.set(key, waiting);
    const release = (): void => {
      clearTimeout(timer);
      for (const job of batch)
        for (const key of job.keys) if (this.#queues.get(key) === waiting) this.#queues.delete(key);
      this.#start(waiting.splice(0));
    };
    const timer = setTimeout(release, HOLD_MS_MAX);
    void this.#run(batch).then(release);
  }
}
