/**
 * Fences the groups that a recovery leaves intact, so that every lease and lock of the cluster ends and every watch is
 * reset. The recovered groups fence themselves, through their logs. Stateless.
 */
import type { GroupId, Layout, Version } from '@kvorum/common';
import { KvorumError, NO_KEY } from '@kvorum/common';
import { ancestorOf, countsOf, dataGroups, splitsOf } from '@kvorum/common/internal';
import { withCommands } from '../../partitions/command-scope.ts';
import type { Recovery } from '../status/recovery-plan.ts';
import type { ClusterContext } from '../status/survey.ts';

/** The layouts for which the recovery was planned, and that holds it. The latter may have one more split. */
interface Layouts {
  readonly planned: Layout;
  readonly accepted: Layout;
}

/**
 * Fences as soon as the recovery is accepted, because the user may stop waiting for the replicas to be rebuilt. A group
 * that fails then is tried again after `awaitRecovery`.
 */
export async function fencingIntactGroups(
  context: ClusterContext,
  { groups, revision }: Recovery,
  { planned, accepted }: Layouts,
  awaitRecovery: () => Promise<void>,
): Promise<void> {
  const recovered = new Set(groups.map(({ group }) => group));
  const intact = dataGroups(accepted).filter(
    (id) => !recovered.has(ancestorOf(countsOf(accepted), id, splitsOf(planned))),
  );
  const postponed = await fence(context, accepted, intact, revision);
  await awaitRecovery();
  const failed = await fence(context, accepted, [...postponed.keys()], revision);
  const [cause] = failed.values();
  if (cause === undefined) return;
  const consequence = `the leases, locks and watches of groups ${[...failed.keys()].join(', ')} may have survived it`;
  const message = `the recovery is complete, but ${consequence}: ${cause.message}`;
  throw new KvorumError(cause.code, message, { cause, outcome: 'unknown' });
}

/** Returns the errors of the groups that may not have been fenced. */
function fence(
  context: ClusterContext,
  layout: Layout,
  groups: readonly GroupId[],
  after: Version,
): Promise<Map<GroupId, KvorumError>> {
  return withCommands(context.core, layout, context, async (execute) => {
    const failed = new Map<GroupId, KvorumError>();
    const fenceOne = async (group: GroupId): Promise<void> => {
      try {
        await execute({ type: 'fence', key: NO_KEY, after, force: true }, group);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        failed.set(group, error);
      }
    };
    await Promise.all(groups.map(fenceOne));
    return failed;
  });
}
