/**
 * The client's side of finalizing an upgrade: checks that every member is up and upgraded, then asks each until all
 * have the new cluster version.
 */
import { performance } from 'node:perf_hooks';
import type { NodeLayout, ReplyBody } from '@kvorum/common';
import { clusterVersionOf, KvorumError, nodeName } from '@kvorum/common';
import { askAll } from '../status/ask-all.ts';
import type { FinalizeResult } from '../cluster.ts';
import { membersOf, submitFinalize } from './submit.ts';
import type { ClusterContext } from '../status/survey.ts';
import type { NodeStatus } from '../status/node-status.ts';
import { parseNodeStatus } from '../status/node-status.ts';

type Answer = ReplyBody | KvorumError;

/** How long to wait for a member that its peers suspect. */
const ATTEMPT_MS = 2000;

export async function finalizeUpgrade(context: ClusterContext): Promise<FinalizeResult> {
  const { core, timeoutMs } = context;
  const startMs = performance.now();
  const askStatus = async ({ address }: NodeLayout, attemptMs: number) => {
    const answer = await new Promise<Answer>((done) => core.ask(address, { type: 'status' }, attemptMs, done));
    return { answer, status: statusOf(answer) };
  };
  const nodes = membersOf(context);
  const results = await askAll(nodes, askStatus, timeoutMs, Math.min(timeoutMs, ATTEMPT_MS));
  const statusAnswers = results.map(({ answer }) => answer);
  const statuses = results.flatMap(({ status }) => status ?? []);
  requireSameSupport(statuses);
  const wasFinal = statuses.some(isFinal);
  // The members would need a while to suspect a peer that has just stopped.
  if (!wasFinal) requireAllUp(nodes, statusAnswers);
  return { clusterVersion: clusterVersionOf(await submitFinalize(context, startMs)), changed: !wasFinal };
}

function statusOf(answer: Answer): NodeStatus | undefined {
  return !(answer instanceof KvorumError) && answer.type === 'status' ? parseNodeStatus(answer.json) : undefined;
}

/**
 * A member of an older release would answer for its own newest version: it would report success, or even propose that
 * version.
 */
function requireSameSupport(statuses: readonly NodeStatus[]): void {
  const supportedBy = ({ clusterVersionMax = 1 }: NodeStatus): number => clusterVersionMax;
  const newest = Math.max(...statuses.map(supportedBy));
  const outdated = statuses.filter((status) => supportedBy(status) < newest).map(({ node }) => nodeName(node));
  if (outdated.length === 0) return;
  const message = `an older release still runs on ${outdated.join(', ')}; upgrade every member, then finalize again`;
  throw new KvorumError('unsupported-version', message);
}

/** Whether the node already runs at the highest cluster version that it supports. */
function isFinal({ clusterVersion, clusterVersionMax }: NodeStatus): boolean {
  return clusterVersion !== undefined && clusterVersion === clusterVersionMax;
}

function requireAllUp(nodes: readonly NodeLayout[], answers: readonly Answer[]): void {
  const cause = answers.find((answer) => answer instanceof KvorumError);
  if (cause === undefined) return;
  if (cause.code === 'closed' || cause.code === 'unauthenticated') throw cause;
  const down = nodes.filter((_, index) => answers[index] instanceof KvorumError).map(({ id }) => nodeName(id));
  const message = `cannot reach ${down.join(', ')}; start every member with the new release, then finalize again (${cause.message})`;
  throw new KvorumError('unavailable', message, { cause });
}
