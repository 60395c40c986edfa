/** Waits until the nodes have learned a change of the token table. Stateless. */
import { performance } from 'node:perf_hooks';
import type { Address } from '@kvorum/common';
import { KvorumError, nodeName } from '@kvorum/common';
import { AGAIN } from '../../core/steps/retry.ts';
import { retryAsync } from '../../calls/boundary/bridge.ts';
import { membersOf } from '../changes/submit.ts';
import type { ClusterContext } from '../status/survey.ts';
import { statusAt } from '../status/survey.ts';
import type { NodeStatus } from '../status/node-status.ts';

const POLLS = { pauseMsMin: 25, pauseMsMax: 100 };
/** A node that takes longer to learn a change is cut off from the metadata group. */
const SPREAD_MS_MAX = 2000;

/**
 * Resolves once every node that answers has this version of the token table, or has timed out. Never rejects, because
 * the change is already committed.
 */
export async function awaitSpread(context: ClusterContext, version: number): Promise<void> {
  const addresses = [...context.seeds, ...membersOf(context).map(({ address }) => address)];
  const hasVersion = (status: NodeStatus | undefined): boolean =>
    (status?.security?.tokenTableVersion ?? version) >= version;
  const waitMs = Math.min(context.timeoutMs, SPREAD_MS_MAX);
  await Promise.allSettled(addresses.map((address) => awaitStatus(context, address, hasVersion, waitMs)));
}

/** Rejects unless every member persists the enforcement in time. Until then a member could be restarted unsecured. */
export async function awaitEnforced(context: ClusterContext): Promise<void> {
  const isEnforced = (status: NodeStatus | undefined): boolean => status?.security?.enforced === true;
  const members = membersOf(context);
  const confirmed = await Promise.all(
    members.map(({ address }) => awaitStatus(context, address, isEnforced, context.timeoutMs).catch(() => false)),
  );
  const others = members.filter((_, at) => !confirmed[at]).map(({ id }) => nodeName(id));
  if (others.length === 0) return;
  const message = `security is enforced, but ${others.join(', ')} did not confirm it; a member adopts it when it reaches the others`;
  throw new KvorumError('unavailable', message, { outcome: 'unknown' });
}

/**
 * Returns whether the node's status passed the test in time. The status is undefined while the node does not answer.
 */
function awaitStatus(
  context: ClusterContext,
  address: Address,
  test: (status: NodeStatus | undefined) => boolean,
  waitMs: number,
): Promise<boolean> {
  const deadlineMs = performance.now() + waitMs;
  return retryAsync(POLLS, async () => {
    if (test(await statusAt(context, address))) return true;
    return performance.now() < deadlineMs ? AGAIN : false;
  });
}
