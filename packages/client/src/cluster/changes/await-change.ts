/**
 * Waits for the end of an accepted change. It surveys all nodes, so it depends on no leader and on no single node.
 * Stateless.
 */
import { performance } from 'node:perf_hooks';
import type { ClusterChange, GroupLayout, Layout } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { leaderOrder } from '@kvorum/common/internal';
import { AGAIN } from '../../core/steps/retry.ts';
import { retryAsync } from '../../calls/boundary/bridge.ts';
import { hasNode } from './change-plan.ts';
import { describeProgress, isChanging } from '../status/change-progress.ts';
import type { ChangeOptions } from '../cluster.ts';
import type { ClusterContext, Survey } from '../status/survey.ts';
import { survey } from '../status/survey.ts';

const POLLS = { pauseMsMin: 32, pauseMsMax: 600 };
const SETTLE_POLLS = { pauseMsMin: 64, pauseMsMax: 128 };
/** Long enough for all nodes to restart. */
const SILENCE_MS_MIN = 30_000;
const SETTLE_MS_MAX = 5000;

/** Rejects if the change is cancelled or rolled back, also when another change has since erased the record of that. */
export async function awaitChange(
  context: ClusterContext,
  change: ClusterChange,
  accepted: Layout,
  onProgress: ChangeOptions['onProgress'],
): Promise<void> {
  // The leaders move at once, also while replicas are moving for another change.
  if (change.type === 'leaders') return awaitSettled(context, await surveyOrDetach(context));
  if (!isChanging(accepted)) return;
  const hasFailed = ({ failure }: Layout): boolean => failure !== undefined && failure !== accepted.failure;
  let answeredMs = performance.now();
  await retryAsync(POLLS, async (poll) => {
    // The nodes need a moment to learn of the change.
    if (poll === 1) return AGAIN;
    const latest = await surveyOrDetach(context);
    const { layout, statuses } = latest;
    const progress = describeProgress(latest);
    onProgress?.(progress);
    // A cancellation is recorded at once, but a cancelled move ends only when its group has a quorum.
    const isAbandoned = layout.goal === undefined && statuses.size > 0 && progress.blockedBy !== undefined;
    // A goal after a cancellation belongs to a later change, such as self-healing, which may never end.
    if (change.type === 'cancel' && (isAbandoned || layout.goal !== undefined)) return undefined;
    // A split that has ended uncommitted may be followed by healing, which may never end.
    const isDropped =
      change.type === 'partitions' && layout.epoch > accepted.epoch && !hasOrAwaits(layout, change.count);
    if (!isChanging(layout) || isDropped || (isAbandoned && hasFailed(layout))) {
      if (hasFailed(layout) || !isFulfilled(change, accepted, layout))
        throw new KvorumError('cancelled', layout.failure ?? 'the change was superseded by another one');
      return awaitSettled(context, latest);
    }
    if (statuses.size > 0) answeredMs = performance.now();
    else if (performance.now() - answeredMs > Math.max(context.timeoutMs, SILENCE_MS_MIN))
      throw new KvorumError('unavailable', 'no member of the cluster answers any more', { outcome: 'unknown' });
    return AGAIN;
  });
}

/**
 * Waits briefly for the final layout and the leaderships to settle, so that the caller sees the planned state. The
 * change is complete either way.
 */
function awaitSettled(context: ClusterContext, first: Survey): Promise<void> {
  const deadlineMs = performance.now() + SETTLE_MS_MAX;
  return retryAsync(SETTLE_POLLS, async (poll) => {
    const latest = poll === 1 ? first : await surveyOrDetach(context);
    return !isSettled(latest) && performance.now() < deadlineMs ? AGAIN : undefined;
  });
}

function isSettled({ layout, statuses }: Survey): boolean {
  const isLedAsPreferred = ({ id, members }: GroupLayout): boolean => {
    const order = leaderOrder(layout, members);
    const preferred = layout.singleLeader === undefined ? order[0] : order.find((node) => statuses.has(node));
    return statuses.get(preferred ?? 0)?.groups.some(({ group, leading }) => group === id && leading) ?? true;
  };
  return [...statuses.values()].every(({ epoch }) => epoch >= layout.epoch) && layout.groups.every(isLedAsPreferred);
}

async function surveyOrDetach(context: ClusterContext): Promise<Survey> {
  try {
    return await survey(context);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const message = 'stopped waiting; the change continues in the cluster';
    throw new KvorumError(error.code, message, { cause: error.cause, outcome: 'unknown', reason: error.reason });
  }
}

function hasOrAwaits({ groups, goal }: Layout, partitions: number): boolean {
  return groups.length > partitions || goal?.partitions === partitions;
}

function isFulfilled(change: ClusterChange, accepted: Layout, layout: Layout): boolean {
  switch (change.type) {
    case 'drain':
      return !change.nodes.some((node) => hasNode(layout, node));
    case 'replication':
      return layout.groups.every(({ members }) => members.length === change.factor);
    case 'partitions':
      return layout.groups.length > change.count;
    case 'add': {
      const isEmpty = (node: number): boolean => !accepted.groups.some(({ members }) => members.includes(node));
      return accepted.nodes.every(({ id, leaving }) => leaving !== undefined || !isEmpty(id) || hasNode(layout, id));
    }
    default:
      return true;
  }
}
