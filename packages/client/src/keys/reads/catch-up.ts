/**
 * Lets a running client continue another session, for a host that serves many sessions with one client. Stateless.
 *
 * Invariant: the client adopts only revisions that a member has confirmed, so a forged token cannot affect the other
 * sessions.
 */
import type { GroupId, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Seen } from '../../core/index.ts';
import { EMPTY_PAGE, OLDER_STATE } from '../../core/routing/token-check.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { inPartition } from '../../partitions/walk.ts';

/** Resolves once the client has seen at least as much of `groups` as `after` has. */
export async function catchUp(
  context: ClientContext,
  after: Seen,
  groups: readonly GroupId[],
  options: CallOptions,
): Promise<void> {
  const own = context.core.seen?.revisions;
  const reach = async (group: GroupId, wanted: Version): Promise<void> => {
    if (wanted <= (own?.get(group) ?? 0)) return;
    let revision = 0;
    // Any member that has reached the revision proves it. Only the leader can prove that the group has not reached it.
    for (const freshness of [{ level: 'eventual' } as const, undefined]) {
      const reply = await inPartition(context, group, options, (partition) =>
        partition.submit(context, EMPTY_PAGE, options, freshness),
      );
      ({ revision } = reply.served);
      if (revision >= wanted) return;
    }
    const why = `the session token has seen revision ${wanted} of group ${group}, but the group is at revision ${revision}`;
    throw new KvorumError('foreign-session', `${why}: ${OLDER_STATE}`);
  };
  await Promise.all(groups.map((group) => reach(group, after.revisions.get(group) ?? 0)));
}
