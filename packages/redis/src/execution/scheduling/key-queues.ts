/**
 * Queues the jobs that write the same key, and starts a whole queue as one batch, so that a hot key costs few commits and conflicts.
 *
 * The queues only save retries: the commit still checks every read. So a batch that makes no progress releases its keys.
 *
 * State: the keys of the running batches, and the waiting jobs in order of arrival. Invariants: only an urgent job overtakes an earlier one that
 * shares a key with it; a job waits only for a running batch, or behind a job that does.
 */
import { BATCH_BYTES_MAX, BATCH_KEYS_MAX } from '../../limits.ts';

export interface Queued {
  readonly keys: readonly string[];
  readonly bytes: number;
  /** It has waited elsewhere already. */
  readonly isUrgent?: boolean;
}

/** Must not reject. Before another attempt it calls `takeMore`, which keeps its keys and returns the waiting jobs that join the batch. */
type Run<Job> = (jobs: readonly Job[], takeMore: () => Job[]) => Promise<void>;

/** Longer than a batch waits for the reservation of another gateway. */
const HOLD_MS_MAX = 1000;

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
    this.#admit([job]);
  }

  #admit(jobs: readonly Job[]): void {
    for (let rest = jobs; rest.length > 0;) {
      const batch: Job[] = [];
      rest = this.#fill(batch, rest);
      if (batch.length > 0) this.#start(batch);
    }
  }

  /** Adds each job to the batch, or lets it wait. Returns the jobs from the first that the batch has no room for. */
  #fill(batch: Job[], jobs: readonly Job[]): readonly Job[] {
    let keys = batch.reduce((sum, job) => sum + job.keys.length, 0);
    let bytes = batch.reduce((sum, job) => sum + job.bytes, 0);
    for (const [place, job] of jobs.entries()) {
      if (batch.length > 0 && (keys + job.keys.length > BATCH_KEYS_MAX || bytes + job.bytes > BATCH_BYTES_MAX))
        return jobs.slice(place);
      if (job.keys.some((key) => this.isTaken(key))) {
        this.#waiting[job.isUrgent === true ? 'unshift' : 'push'](job);
        for (const key of job.keys) this.#wanted.add(key);
      } else {
        batch.push(job);
        [keys, bytes] = [keys + job.keys.length, bytes + job.bytes];
      }
    }
    return [];
  }

  #start(batch: Job[]): void {
    let keys: string[] = [];
    const hold = (): void => {
      keys = batch.flatMap((job) => job.keys);
      for (const key of keys) this.#held.add(key);
    };
    /** Returns the waiting jobs, if any of them wants the keys. */
    const release = (): Job[] => {
      const isWanted = keys.some((key) => this.#wanted.has(key));
      for (const key of keys.splice(0)) this.#held.delete(key);
      if (isWanted) this.#wanted.clear();
      return isWanted ? this.#waiting.splice(0) : [];
    };
    const end = (): void => {
      clearTimeout(timer);
      this.#admit(release());
    };
    const takeMore = (): Job[] => {
      if (keys.length === 0) return [];
      const { length } = batch;
      const rest = this.#fill(batch, release());
      hold();
      timer.refresh();
      this.#admit(rest);
      return batch.slice(length);
    };
    const timer = setTimeout(end, HOLD_MS_MAX);
    hold();
    void this.#run([...batch], takeMore).then(end);
  }
}
