/** Tells a cluster about a complete backup or a schedule of backups. Stateless. */
import { KvorumError, NO_KEY } from '@kvorum/common';
import type { RecordBackupCommand } from '@kvorum/common/internal';
import { BACKUP_RECORD_GROUP } from '@kvorum/common/internal';
import type { ClientContext } from '../calls/context.ts';
import { layoutWithLog } from '../calls/current-layout.ts';
import { badRequest } from '../calls/options/arguments.ts';
import { inPartition } from '../partitions/walk.ts';

export interface BackupRecordUpdate {
  /** How long ago, by a monotonic clock, a backup began that is now stored. It must be a snapshot of all keys. */
  readonly ageMs?: number | undefined;
  /** The cluster that was backed up. No other cluster records the backup. */
  readonly clusterId?: string | undefined;
  /** The interval at which backups are expected. 0 ends the schedule, and undefined keeps it. */
  readonly everyMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

/** The default timeout outlasts an election, but does not hold up a finished backup for long. */
const TIMEOUT_MS = 3000;

/** Resolves with the error if the update fails, because a backup is good without its record. */
export async function updateBackupRecord(
  context: ClientContext,
  { ageMs, clusterId, everyMs, signal, timeoutMs = TIMEOUT_MS }: BackupRecordUpdate,
): Promise<KvorumError | undefined> {
  const options = { signal, timeoutMs };
  const command: RecordBackupCommand = {
    type: 'record-backup',
    key: NO_KEY,
    ageMs: ageMs && Math.ceil(ageMs),
    everyMs: everyMs && Math.ceil(everyMs),
  };
  try {
    const layout = await layoutWithLog(context, 'the backup record', options);
    if (clusterId !== undefined && clusterId !== layout.clusterId)
      return badRequest(`the backup is of cluster ${clusterId}, but the servers belong to ${layout.clusterId}`);
    await inPartition(context, BACKUP_RECORD_GROUP, options, (home) => home.ask(context, command, 'written', options));
    return undefined;
  } catch (error) {
    if (error instanceof KvorumError) return error;
    throw error;
  }
}
