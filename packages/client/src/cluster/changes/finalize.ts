/**
 * The client's side of finalizing an upgrade: checks that every member is up and upgraded, then asks each until all
 * have the new cluster version.
 */
import { performance } from 'node:perf_hooks';
import { clusterVersionOf, KvorumError } from '@kvorum/common';
import { nodeNames } from '@kvorum/common/internal';
import type { FinalizeResult } from '../cluster.ts';
import { submitFinalize } from './submit.ts';
import type { NodeAnswer } from '../status/node-answer.ts';
import type { NodeStatus } from '../status/node-status.ts';
import type { ClusterContext } from '../status/survey.ts';
import { survey } from '../status/survey.ts';

/** How long to wait for a member that its peers suspect. */
const ATTEMPT_MS = 2000;

export async function finalizeUpgrade(context: ClusterContext): Promise<FinalizeResult> {
  const startMs = performance.now();
  const { answers } = await survey(context, Math.min(context.timeoutMs, ATTEMPT_MS));
  const statuses = answers.flatMap(({ status }) => status ?? []);
  requireSameSupport(statuses);
  const wasFinal = statuses.some(({ clusterVersion, clusterVersionMax }) => clusterVersion === clusterVersionMax);
  // The members would need a while to suspect a peer that has just stopped.
  if (!wasFinal) requireAllUp(answers);
  return { clusterVersion: clusterVersionOf(await submitFinalize(context, startMs)), changed: !wasFinal };
}

/**
 * A member of an older release would answer for its own newest version: it would report success, or even propose that
 * version.
 */
function requireSameSupport(statuses: readonly NodeStatus[]): void {
  const newest = Math.max(...statuses.map(({ clusterVersionMax = 0 }) => clusterVersionMax));
  const outdated = statuses.filter(({ clusterVersionMax }) => clusterVersionMax !== newest).map(({ node }) => node);
  if (outdated.length === 0) return;
  const message = `an older release still runs on ${nodeNames(outdated)}; upgrade every member, then finalize again`;
  throw new KvorumError('unsupported-version', message);
}

function requireAllUp(answers: readonly NodeAnswer[]): void {
  const down = answers.filter(({ status }) => status === undefined);
  const [first] = down;
  if (first === undefined) return;
  const names = nodeNames(down.map(({ id }) => id));
  const remedy = 'start every member with the new release, then finalize again';
  throw new KvorumError('unavailable', `cannot reach ${names}; ${remedy} (${first.address}: ${first.trouble})`);
}
