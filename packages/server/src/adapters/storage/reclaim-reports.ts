/** The log lines and the metric that tell an operator about reclaimed disk space. */
import path from 'node:path';
import { describeBytes } from '../../core/storage/describe-bytes.ts';
import type { StorageOptions } from './log-storage.ts';
import type { ReclaimerHost } from './lsm-tree/reclaimer.ts';

export function reclaimReports(
  directory: string,
  { logger, metrics }: StorageOptions,
): Pick<ReclaimerHost, 'onStarted' | 'onReclaimed' | 'onNoRoom'> {
  const state = path.join(directory, 'state');
  const reclaimed = metrics.counter('disk_reclaimed_bytes_total');
  const garbage = (bytes: number): string =>
    `about ${describeBytes(bytes)} of deleted and overwritten data in ${state}`;
  return {
    onStarted: (bytes) => logger?.info(`compacting to drop ${garbage(bytes)}`, { event: 'disk.reclaiming' }),
    onReclaimed: (bytes) => {
      reclaimed.add(bytes);
      logger?.info(`reclaimed ${describeBytes(bytes)} of disk space in ${state}`, { event: 'disk.reclaimed' });
    },
    onNoRoom: (bytes) =>
      logger?.warn(`too little disk space to drop ${garbage(bytes)}; retrying. If this repeats, free some disk space`, {
        event: 'disk.reclaim-failed',
      }),
  };
}
