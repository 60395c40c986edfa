/**
 * Leads the builds of a bucket's indexes through their steps, so that they share the scans of the records. When nothing
 * is wrong, that takes one scan of the records and one of each index. Stateless.
 */
import type { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import { BATCHES_IN_FLIGHT, batchesOf } from './batches.ts';
import type { IndexBuild } from './index-build.ts';
import type { KeySource, ScannedKey } from './key-source.ts';
import type { ReindexProgress } from './reindex-progress.ts';
import { writeEach } from '../../calls/boundary/bounded-writer.ts';

export interface Listeners {
  readonly onProgress?: ((progress: ReindexProgress) => unknown) | undefined;
  /** Gets each invalid record before anything is repaired. It may throw to end the run. */
  readonly onInvalid?: (error: InvalidValueError) => void;
}

/** Completes builds of one bucket. Returns the number of its records. */
export async function runBuilds(
  source: KeySource,
  builds: readonly IndexBuild[],
  { onProgress, onInvalid }: Listeners = {},
): Promise<number> {
  const format = builds[0]?.index.format;
  if (format === undefined) return 0;
  const report = (phase: ReindexProgress['phase'], records: number, total?: number): unknown =>
    onProgress?.({ phase, records, total, ...totalsOf(builds) });

  let total = 0;
  for await (const records of batchesOf(source.records(format))) {
    for (const stored of records) {
      let invalid: InvalidValueError | undefined;
      for (const build of builds) {
        const error = await build.expect(format.shortKey(stored.key), stored);
        invalid ??= error;
      }
      if (invalid !== undefined) onInvalid?.(invalid);
    }
    total += records.length;
    await report('checking', total);
    await timeSlice();
  }

  const mayExpire = total > 0 && (await source.mayExpire(format.prefix));
  const differs = await Promise.all(builds.map((build) => build.compare(mayExpire)));
  const unfinished = builds.filter((_, at) => differs[at]);

  if (total > 0 && unfinished.length > 0) {
    const repairAll = async (records: readonly ScannedKey[]): Promise<number> => {
      for (const build of unfinished) await build.repairRecords(records);
      return records.length;
    };
    let done = 0;
    await writeEach(batchesOf(source.records(format)), BATCHES_IN_FLIGHT, repairAll, (count) => {
      done += count;
      return report('repairing', done, Math.max(done, total));
    });
  }

  for (const build of builds) await build.finish();
  return total;
}

export function totalsOf(builds: readonly IndexBuild[]): Pick<ReindexProgress, 'written' | 'deleted'> {
  return {
    written: builds.reduce((sum, { written }) => sum + written, 0),
    deleted: builds.reduce((sum, { deleted }) => sum + deleted, 0),
  };
}
