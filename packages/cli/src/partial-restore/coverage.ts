/**
 * Whether a key's absence from a backup proves that the cluster did not have it, as --delete assumes. Stateless.
 *
 * 1. A client's backup has all of database 0, because servers refuse a backup to a token with prefixes.
 * 2. It has either all hidden keys or none: a client of 0.3 got none from servers of 0.4. So any hidden key proves
 *    that it has databases 1 to 15, and so does the mark `ALL_ATTACHMENTS_SAVED`.
 * 3. A salvaged file proves nothing, because its replicas may have missed acknowledged writes.
 * 4. Nor does another cluster's backup without any selected key: that cluster may never have had the application.
 * 5. Nor does a backup that was taken during an unfinished restore, which had yet to write some keys.
 */
import { TAKEN_DURING_RESTORE } from '@kvorum/client/internal';
import type { Job } from './job.ts';

/** Returns why the backup may lack keys of the selected part; undefined if it has them all. */
export function coverageGap({ backup, part, options: { database } }: Job): string | undefined {
  if (backup.isSalvaged) return 'the backup was salvaged, so it may lack keys that the cluster had';
  if (database === 0 || backup.hasAllAttachments || part.hasHiddenKeys) return undefined;
  return `the backup does not show that it includes database ${database}, which clients before 0.4 could leave out`;
}

/** Returns why the backup cannot justify a delete; undefined if it can. */
export function deleteObstacle(job: Job): string | undefined {
  if (job.backup.isDuringRestore) return TAKEN_DURING_RESTORE;
  const isUnrelated = job.backup.clusterId !== job.layout.clusterId && job.part.keyCount === 0;
  return coverageGap(job) ?? (isUnrelated ? 'the backup is of another cluster, and has no selected key' : undefined);
}
