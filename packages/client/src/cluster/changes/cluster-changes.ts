/**
 * Implements `ClusterChanges`: each call surveys the cluster, submits a change, and waits for its end. Stateless; the
 * layout holds the state of a change, so any client can resume waiting.
 */
import type { ClusterChange, GroupLayout, NodeId } from '@kvorum/common';
import { formatAddress, KvorumError, METADATA_GROUP, nodeName } from '@kvorum/common';
import { nodeNames } from '@kvorum/common/internal';
import { badRequest } from '../../calls/options/arguments.ts';
import { refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import { awaitChange } from './await-change.ts';
import { canStop } from './can-stop.ts';
import { describePlan, hasNode, majorityHostsOf } from './change-plan.ts';
import { describeProgress, quorumBlocker } from '../status/change-progress.ts';
import type { ChangePlan, ClusterChanges, ClusterOptions, RecoveryPlan } from '../cluster.ts';
import { fencingIntactGroups } from './recovery-fence.ts';
import { learnersOf, planRecovery, recoveryChange } from '../status/recovery-plan.ts';
import { resolveChange } from './resolve-change.ts';
import { planSplit } from './split-plan.ts';
import { submitChange } from './submit.ts';
import type { ClusterContext, Survey } from '../status/survey.ts';
import { requireAnswer, survey } from '../status/survey.ts';

const REQUEST_FIELDS = {
  type: true,
  addresses: true,
  nodes: true,
  factor: true,
  count: true,
  mode: true,
  node: true,
} as const;

/** A node counts as lost only after this long without an answer. */
const LOST_AFTER_MS = 3000;

export function clusterChanges(contextOf: (options: ClusterOptions) => Promise<ClusterContext>): ClusterChanges {
  return {
    async plan(request, options = {}) {
      refuseUnknownOptions('the request of cluster.plan', request, REQUEST_FIELDS);
      const context = await contextOf(options);
      const before = await surveyBeforeChange(context);
      const change = await resolveChange(context, before.layout, request);
      return planChange(context, before, change);
    },

    async change(request, options = {}) {
      refuseUnknownOptions('the request of cluster.change', request, REQUEST_FIELDS);
      const context = await contextOf(options);
      const before = await surveyBeforeChange(context);
      const change = await resolveChange(context, before.layout, request);
      const split = change.type === 'partitions' ? (await planChange(context, before, change)).split : undefined;
      const accepted = await submitChange(context, before, change, false);
      await awaitChange(context, change, accepted, options.onProgress);
      return { ...describePlan(before, accepted), ...(split && { split }) };
    },

    async progress(options = {}) {
      return describeProgress(await survey(await contextOf(options)));
    },

    async canStop(node, options = {}) {
      return canStop(await contextOf(options), node);
    },

    async planRecovery(options = {}) {
      const context = await contextOf(options);
      const survivors = await survey(context, LOST_AFTER_MS);
      const plan = requireLoss(survivors);
      const planned = await submitChange(context, survivors, recoveryChange(survivors, plan), true);
      const added = planned.nodes.filter(({ id }) => !hasNode(survivors.layout, id));
      const spares = added.map(({ address }) => formatAddress(address));
      const split = planned.groups.length > survivors.layout.groups.length && { splitsInto: planned.groups.length - 1 };
      return { ...plan, ...(spares.length > 0 && { spares }), ...split, ...majorityHostsOf(planned) };
    },

    async recover(confirmed, options = {}) {
      const context = await contextOf(options);
      const survivors = await survey(context, LOST_AFTER_MS);
      const plan = requireLoss(survivors);
      if (lossOf(plan) !== lossOf(confirmed))
        throw badRequest('the lost nodes or groups differ from the confirmed plan; plan again');
      const change = recoveryChange(survivors, plan);
      const accepted = await submitChange(context, survivors, change, false);
      const layouts = { planned: survivors.layout, accepted };
      await fencingIntactGroups(context, change, layouts, () =>
        awaitChange(context, change, accepted, options.onProgress),
      );
    },
  };
}

async function planChange(context: ClusterContext, before: Survey, change: ClusterChange): Promise<ChangePlan> {
  const after = await submitChange(context, before, change, true);
  const split = change.type === 'partitions' ? planSplit(before, after) : undefined;
  return { ...describePlan(before, after), ...(split && { split }) };
}

/**
 * Refuses at once if the metadata group cannot store a change. The request would only time out, with an unknown
 * outcome.
 */
async function surveyBeforeChange(context: ClusterContext): Promise<Survey> {
  const before = await survey(context);
  requireAnswer(before);
  const { layout, statuses } = before;
  const metadata = layout.groups[METADATA_GROUP];
  // A node that only this client cannot reach still counts.
  const isDown = (node: NodeId): boolean =>
    !statuses.has(node) && [...statuses.values()].every(({ suspected }) => suspected.includes(node));
  const blocker = metadata && quorumBlocker(metadata, isDown);
  if (blocker !== undefined) throw new KvorumError('unavailable', blocker);
  if (metadata !== undefined) requireVoters(before, metadata, isDown);
  return before;
}

/** A learner votes again only after it has heard from every other member. */
function requireVoters({ statuses }: Survey, { id, members }: GroupLayout, isDown: (node: NodeId) => boolean): void {
  const down = members.filter(isDown);
  const learners = members.filter((node) => learnersOf(statuses, id).includes(node));
  if (2 * (down.length + learners.length) < members.length) return;
  if (2 * learners.length >= members.length) {
    const remedy = 'start every node that is down, and then run "kvorum cluster recover"';
    throw new KvorumError('unavailable', `group ${id} has no quorum (data lost: ${nodeNames(learners)}); ${remedy}`);
  }
  throw new KvorumError(
    'unavailable',
    `group ${id} has no quorum (down: ${nodeNames(down)}; data lost: ${nodeNames(learners)}); start ${nodeNames(down)}, or run "kvorum cluster recover" after a permanent loss`,
  );
}

function requireLoss(survivors: Survey): RecoveryPlan {
  requireAnswer(survivors);
  const plan = planRecovery(survivors);
  if (plan.groups.length > 0) return plan;
  const down = plan.lost.map(({ id }) => nodeName(id)).join(' ');
  const remedy = down === '' ? '' : `; to remove a dead node without losing data, run "kvorum cluster drain ${down}"`;
  throw badRequest(`every group has a live majority, so there is nothing to recover${remedy}`);
}

/** A fingerprint of what a plan abandons. It tolerates a missing plan, which a JavaScript caller may pass. */
function lossOf({ clusterId, lost, groups }: Partial<RecoveryPlan> = {}): string {
  return JSON.stringify([clusterId, lost?.map(({ id }) => id), groups?.map(({ group }) => group)]);
}
