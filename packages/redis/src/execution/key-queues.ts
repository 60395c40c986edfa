/**
 * Queues the jobs that write the same key, and starts a whole queue as one batch, so that a hot key costs few commits and conflicts.
 *
 * The queues only save retries: the commit still checks every read. So a batch that makes no progress releases its keys.
 *
 * State: the keys of the running batches, and the waiting jobs in order of arrival. Invariants: no job overtakes an earlier one that
 * shares a key with it; a job waits only for a running batch, or behind a job that does.
 */
import { BATCH_BYTES_MAX, BATCH_KEYS_MAX } from '../limits.ts';

export interface Queued {
  readonly keys: readonly string[];
  readonly bytes: number;
}

/** Must not reject. Calls `onRetry` to keep the keys for another attempt. */
type Run<Job> = (jobs: readonly Job[], onRetry: () => void) => Promise<void>;

const HOLD_MS_MAX = 250;
/**
 * A gateway that commits without a gap makes every attempt of the other gateways conflict. So after this many batches in a row, it
 * pauses for the time of two.
 */
const STREAK_MAX = 12;

export class KeyQueues<Job extends Queued> {
  readonly #run: Run<Job>;
  readonly #held = new Set<string>();
  readonly #waiting: Job[] = [];
  /** The keys of the waiting jobs. */
  readonly #wanted = new Set<string>();

  constructor(run: Run<Job>) {
    this.#run = run;
  }

  isTaken(key: string): boolean {
    return this.#held.has(key) || this.#wanted.has(key);
  }

  add(job: Job): void {
    this.#admit([job], 1);
  }

  #admit(jobs: readonly Job[], streak: number): void {
    let [batch, keys, bytes]: [Job[], number, number] = [[], 0, 0];
    for (const job of jobs) {
      if (batch.length > 0 && (keys + job.keys.length > BATCH_KEYS_MAX || bytes + job.bytes > BATCH_BYTES_MAX)) {
        this.#start(batch, streak);
        [batch, keys, bytes] = [[], 0, 0];
      }
      if (job.keys.some((key) => this.isTaken(key))) {
        this.#waiting.push(job);
        for (const key of job.keys) this.#wanted.add(key);
      } else {
        batch.push(job);
        [keys, bytes] = [keys + job.keys.length, bytes + job.bytes];
      }
    }
    if (batch.length > 0) this.#start(batch, streak);
  }

  #start(batch: readonly Job[], streak: number): void {
    const keys = batch.flatMap((job) => job.keys);
    for (const key of keys) this.#held.add(key);
    const isWanted = (): boolean => keys.some((key) => this.#wanted.has(key));
    const release = (): void => {
      clearTimeout(timer);
      const wasWanted = isWanted();
      for (const key of keys.splice(0)) this.#held.delete(key);
      if (!wasWanted) return;
      this.#wanted.clear();
      this.#admit(this.#waiting.splice(0), (streak % STREAK_MAX) + 1);
    };
    const timer = setTimeout(release, HOLD_MS_MAX);
    let attemptAtMs = performance.now();
    const onRetry = (): void => {
      attemptAtMs = performance.now();
      timer.refresh();
    };
    void this.#run(batch, onRetry).then(() => {
      if (streak === STREAK_MAX && isWanted()) setTimeout(release, 2 * (performance.now() - attemptAtMs)).unref();
      else release();
    });
  }
}
