/** Recognizes a cluster whose version is older than this release serves. Pure functions. */
import { releaseOf, SERVED_VERSION_MIN } from '@kvorum/common/internal';
import type { NodeAnswer } from './node-answer.ts';
import type { NodeStatus } from './node-status.ts';

/** Whether the node waits for the raise of its cluster version. Its `joinProblem` has the remedies. @internal */
export function awaitsRaise(status: NodeStatus | undefined): boolean {
  const { clusterVersion = SERVED_VERSION_MIN, clusterVersionMax = 0 } = status ?? {};
  return clusterVersion < SERVED_VERSION_MIN && clusterVersionMax > SERVED_VERSION_MIN;
}

/** Warns of a cluster that runs the previous release without having finalized it. */
export function oldVersionText(answers: readonly NodeAnswer[]): string | undefined {
  const version = Math.max(0, ...answers.map(({ status }) => status?.clusterVersion ?? 0));
  if (version === 0 || version >= SERVED_VERSION_MIN) return undefined;
  const remedy = `run ${releaseOf(SERVED_VERSION_MIN)} on every node, then "kvorum cluster finalize"`;
  return `the cluster has version ${version}, so clients of this release cannot use its data; ${remedy}`;
}
