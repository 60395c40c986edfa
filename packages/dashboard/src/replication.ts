/**
 * Finds the under-replicated groups: those with a member that has no current copy of their data. Pure.
 */
import type { NodeStatus } from '@kvorum/client';
import type { GroupStatus } from '@kvorum/common/internal';
import { fieldsOf } from '@kvorum/common/internal';

/** Returns the groups whose replica on this node can store entries, has lost none, and has caught up. */
export function groupsInSync({ diskFull, diskStalled, raw: { groups } }: NodeStatus): ReadonlySet<unknown> {
  const replicas = diskFull === true || diskStalled || !Array.isArray(groups) ? [] : groups.map(fieldsOf<GroupStatus>);
  // Without a leader, a replica cannot tell whether it has caught up.
  const inSync = replicas.filter(
    ({ learner, leader, caughtUp }) => learner !== true && (caughtUp !== false || leader === 0),
  );
  return new Set(inSync.map(({ group }) => group));
}
