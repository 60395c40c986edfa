/**
 * Fences the groups for a restore: each group's revision jumps, its leases and locks end, and its watches are reset.
 * Stateless. Fencing a group twice does no harm, so an interrupted restore can start again.
 */
import type { GroupId, Version } from '@kvorum/common';
import { KvorumError, NO_KEY } from '@kvorum/common';
import type { BackupFacts } from './check-backup.ts';
import type { Execute } from '../partitions/command-scope.ts';

/**
 * A restore's first revision rises by this much per millisecond. No group advances that fast, so a later restore of the
 * same backup starts above every fencing token that an earlier one has issued. Servers accept claims of up to twice
 * this rate since 1970.
 */
const REVISIONS_PER_MS = 500;

/**
 * Fences the groups of an empty cluster. The role admin is needed only if a group turns out to have keys or leases of
 * other principals.
 */
export async function fenceForRestore(
  execute: Execute,
  groups: readonly GroupId[],
  { revision, madeMs }: Pick<BackupFacts, 'revision' | 'madeMs'>,
  wallMs: number,
): Promise<void> {
  const since = (startMs: number): Version => Math.max(0, Math.floor(wallMs - startMs)) * REVISIONS_PER_MS;
  // The backup of a cluster that was itself restored is ahead of the clock for some hours.
  const after = Math.max(since(0), revision + since(madeMs));
  const fenceOne = async (group: GroupId): Promise<void> => {
    for (const force of [false, true]) {
      try {
        await execute({ type: 'fence', key: NO_KEY, after, force }, group);
        return;
      } catch (error) {
        // Such a group has no leases, locks or watches.
        if (error instanceof KvorumError && error.code === 'unsupported') return;
        if (!(error instanceof KvorumError) || error.code !== 'forbidden') throw error;
      }
    }
    throw new KvorumError(
      'forbidden',
      `a restore ends all leases and locks, and other clients are using group ${group}; stop them, or restore with an admin token`,
    );
  };
  await Promise.all(groups.map(fenceOne));
}
