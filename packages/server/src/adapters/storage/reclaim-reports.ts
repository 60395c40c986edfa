/** The log lines and the metric that tell an operator about reclaimed disk space. */
import path from 'node:path';
import { describeBytes } from '../../core/storage/describe-bytes.ts';
import type { StorageOptions } from './log-storage.ts';
import type { ReclaimerHost } from './lsm-tree/reclaimer.ts';

/** Smaller amounts are logged at level `debug`, because even a light load leaves some MiB of garbage every minute. */
const NOTABLE_BYTES = 64 * 1024 * 1024;

export function reclaimReports(
  directory: string,
  { logger, metrics }: StorageOptions,
): Pick<ReclaimerHost, 'onStarted' | 'onReclaimed' | 'onNoRoom'> {
  const state = path.join(directory, 'state');
  const reclaimed = metrics.counter('disk_reclaimed_bytes_total');
  const garbage = (bytes: number): string =>
    `about ${describeBytes(bytes)} of deleted and overwritten data in ${state}`;
  const log = (bytes: number, event: string, message: string): void =>
    logger?.[bytes < NOTABLE_BYTES ? 'debug' : 'info'](message, { event });
  return {
    onStarted: (bytes) => log(bytes, 'disk.reclaiming', `compacting to drop ${garbage(bytes)}`),
    onReclaimed: (bytes) => {
      reclaimed.add(bytes);
      log(bytes, 'disk.reclaimed', `reclaimed ${describeBytes(bytes)} of disk space in ${state}`);
    },
    onNoRoom: (bytes) =>
      logger?.warn(`too little disk space to drop ${garbage(bytes)}; retrying. If this repeats, free some disk space`, {
        event: 'disk.reclaim-failed',
      }),
  };
}
