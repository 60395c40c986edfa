/**
 * The running jobs whose clients have left. Such a job still runs, as in Redis, but must not take effect much later:
 * its client may have timed out, and sent it again. So it is withdrawn if the cluster is unavailable, and in any case
 * after `ORPHAN_MS_MAX`.
 *
 * State: the jobs, and the running count that tests the partitions. Invariant: a withdrawn job starts no commit.
 */
import type { TransactionParts } from '@kvorum/client/internal';
import { hiddenKinds } from '@kvorum/common/internal';
import type { Step } from '../commands/request.ts';
import { isRequest } from '../commands/request.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import type { OwnCluster } from './cluster/own-cluster.ts';

export interface RunningJob {
  readonly steps: readonly Step[];
  readonly startMs: number;
  /** The caller's client, which sends the job's writes. */
  readonly parts: TransactionParts;
  isWithdrawn: boolean;
}

export const ORPHAN_MS_MAX = 20_000;
/** The wait after which a job or a partition counts as overdue. It is longer than an election. */
const OVERDUE_MS = 500;
/**
 * The options of a count that tests whether all partitions answer. No key has this prefix, so no lock delays the count.
 */
const EMPTY_COUNT = { prefix: toBytes(`${hiddenKinds.temporary}probe`), timeoutMs: OVERDUE_MS };

export class OrphanedJobs {
  readonly #cluster: OwnCluster;
  /** The jobs, with the time at which each is withdrawn. */
  readonly #jobs = new Map<RunningJob, number>();
  #count: Promise<unknown> | undefined;

  constructor(cluster: OwnCluster) {
    this.#cluster = cluster;
  }

  add(job: RunningJob): void {
    const nowMs = performance.now();
    this.#jobs.set(job, nowMs + ORPHAN_MS_MAX);
    // A client that leaves sooner has not timed out.
    if (nowMs - job.startMs >= OVERDUE_MS) this.#askPartitions().catch(() => this.#jobs.has(job) && withdraw(job));
  }

  delete(job: RunningJob): void {
    this.#jobs.delete(job);
  }

  tick(nowMs: number, connections: Iterable<{ readonly job: RunningJob | undefined }>): void {
    for (const [job, endMs] of this.#jobs) if (nowMs >= endMs) withdraw(job);
    const withdrawn = [...this.#jobs.keys()].filter(({ isWithdrawn }) => isWithdrawn);
    if (withdrawn.length === 0) return;
    const wanted = [...connections].flatMap(({ job }) => (job?.isWithdrawn === false ? job : []));
    // Jobs share commits, so a write is still resent if a client may be waiting for it.
    for (const parts of new Set(withdrawn.map((job) => job.parts))) {
      const [isWithdrawn, isWanted] = [writesOf(withdrawn, parts), writesOf(wanted, parts)];
      parts.stopAwaiting((keys, ageMs) => isWithdrawn(keys, ageMs) && !isWanted(keys, ageMs));
    }
  }

  async #askPartitions(): Promise<void> {
    await (this.#count ??= this.#cluster.client.count(EMPTY_COUNT).finally(() => (this.#count = undefined)));
  }
}

function withdraw(job: RunningJob): void {
  job.isWithdrawn = true;
  for (const step of job.steps) if (isRequest(step)) step.isWithdrawn = true;
}

/**
 * Returns a test of whether a write of this client can stem from one of the jobs: the job is older, and names one of
 * the write's keys.
 */
function writesOf(jobs: readonly RunningJob[], parts: TransactionParts) {
  const namedMs = new Map<string, number>();
  for (const { steps, startMs } of jobs.filter((job) => job.parts === parts))
    for (const { keys } of steps.filter(isRequest))
      for (const key of keys) namedMs.set(key, Math.min(startMs, namedMs.get(key) ?? Infinity));
  return (keys: readonly Uint8Array[], ageMs: number): boolean => {
    const sentMs = performance.now() - ageMs;
    return keys.some((key) => (namedMs.get(fromBytes(key)) ?? Infinity) <= sentMs);
  };
}
