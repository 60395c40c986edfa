/**
 * Sums up the work that the indexes of buckets have left for later. Stateless.
 *
 * A backlog is no finding: it is normal during a rolling deploy or after an import, and look-ups stay correct. The
 * totals name no bucket and no key, so a token with prefixes may see them.
 */
import type { GroupView } from './group-views.ts';

/** @internal */
export interface IndexBacklog {
  /** The marks of all partitions. A record counts once for each index in which it is unsettled. */
  readonly unsettledRecords: number;
  readonly orphanedEntries: number;
  /** The indexes that are being built. Absent if there are none. */
  readonly unreadyIndexes?: number;
}

/** Returns undefined if there is no backlog. */
export function viewIndexBacklog(groups: readonly GroupView[]): IndexBacklog | undefined {
  const total = (figure: keyof IndexBacklog): number =>
    groups.reduce((sum, { latest }) => sum + (latest?.[figure] ?? 0), 0);
  const [unsettledRecords, orphanedEntries] = [total('unsettledRecords'), total('orphanedEntries')];
  // An index is registered in every partition.
  const unreadyIndexes = Math.max(0, ...groups.map(({ latest }) => latest?.unreadyIndexes ?? 0));
  if (unreadyIndexes > 0) return { unsettledRecords, orphanedEntries, unreadyIndexes };
  return unsettledRecords + orphanedEntries === 0 ? undefined : { unsettledRecords, orphanedEntries };
}
