/**
 * Abandons an unfinished restore: revokes its markers, empties the marked groups, undoes its settings, and clears the
 * markers. Stateless.
 *
 * Invariants: the markers stay until all else is done, so a repeat completes an interrupted call; a group without a
 * marker has no restored keys, and is left alone.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { KvorumError, NO_KEY } from '@kvorum/common';
import { dataGroups, SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import type { Execute } from '../partitions/command-scope.ts';
import { unexpected } from '../calls/boundary/results.ts';
import { badRequest } from '../calls/options/arguments.ts';
import { FIRST_GROUP, RestoreMarkers } from '../cluster/restore-markers.ts';
import type { RestoreTarget } from './restore.ts';

export interface AbandonTarget extends Pick<RestoreTarget, 'layout' | 'execute' | 'fence'> {
  /** Undoes the settings, quotas and tokens that restores have set. */
  undoSettings(): Promise<void>;
}

/** Database 0 with its indexes, and the other databases with the pages of large values. */
const RESTORED_RANGES: readonly KeyRange[] = [{ start: NO_KEY, end: undefined }, SAVED_HIDDEN_KEYS];

export async function abandonIn(target: AbandonTarget): Promise<void> {
  const { layout, execute } = target;
  const markers = new RestoreMarkers(dataGroups(layout), execute);
  const found = await markers.read();
  if (found.size === 0) throw badRequest('the cluster has no unfinished restore to abandon; nothing was deleted');
  if (!found.has(FIRST_GROUP)) {
    // Some groups have served clients since, whose writes must stay.
    await markers.finish(found);
    throw badRequest('the restore had written all its keys, and is finished now; nothing was deleted');
  }
  try {
    const revoked = await markers.revoke(found);
    const groups = [...revoked.keys()];
    await Promise.all(groups.map((group) => empty(execute, group)));
    // No watch or revert may reach back to half a restore.
    await target.fence(groups);
    await target.undoSettings();
    await markers.discard(revoked);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const cause = error.code === 'cancelled' ? error.cause : error;
    throw new KvorumError(error.code, `${error.message}; abandon the restore again`, { cause, outcome: 'unknown' });
  }
}

async function empty(execute: Execute, group: GroupId): Promise<void> {
  for (const { start, end } of RESTORED_RANGES) {
    for (let key: Uint8Array | undefined = start; key !== undefined;) {
      const result = await execute({ type: 'delete-range', key, end }, group);
      if (result.type !== 'range-deleted') throw unexpected(result);
      key = result.next;
    }
  }
}
