/**
 * The client's side of finalizing an upgrade: checks that every member is up and upgraded, then asks each until all have the new cluster
 * version.
 */
import { performance } from 'node:perf_hooks';
import type { Layout, NodeLayout, ReplyBody, RequestBody } from '@kvorum/common';
import { clusterVersionOf, KvorumError, nodeName } from '@kvorum/common';
import { delay } from '../adapters/system-clock.ts';
import type { ClientCore } from '../core/index.ts';
import { askAll } from './cluster/ask-all.ts';
import type { NodeStatus } from './node-status.ts';
import { parseNodeStatus } from './node-status.ts';

/** The result of `cluster.finalize`. */
export interface FinalizeResult {
  /** The cluster version now in force. */
  readonly clusterVersion: number;
  /** False if the cluster had this version already. */
  readonly changed: boolean;
}

interface FinalizeSettings {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

type Answer = ReplyBody | KvorumError;

const POLL_MS = 50;
/** An attempt may take this long, or as long as all earlier ones together. */
const ATTEMPT_MS = 2000;

export async function finalizeUpgrade(
  core: Pick<ClientCore, 'ask' | 'layout'>,
  layout: Layout,
  { timeoutMs, signal }: FinalizeSettings,
): Promise<FinalizeResult> {
  const startMs = performance.now();
  const deadlineMs = startMs + timeoutMs;
  const members = (): readonly NodeLayout[] => (core.layout ?? layout).nodes;
  const ask = ({ address }: NodeLayout, body: RequestBody, attemptMs: number): Promise<Answer> =>
    new Promise((done) => core.ask(address, body, attemptMs, done));
  const askStatus = async (node: NodeLayout, attemptMs: number) => {
    const answer = await ask(node, { type: 'status' }, attemptMs);
    return { answer, status: statusOf(answer) };
  };

  const nodes = members();
  const results = await askAll(nodes, askStatus, timeoutMs, Math.min(timeoutMs, ATTEMPT_MS));
  const statusAnswers = results.map(({ answer }) => answer);
  const statuses = results.flatMap(({ status }) => status ?? []);
  requireSameSupport(statuses);
  const wasFinal = statuses.some(isFinal);
  // The members would need a while to suspect a peer that has just stopped.
  if (!wasFinal) requireAllUp(nodes, statusAnswers);

  let mayBeProposed = false;
  const failure = ({ code, message }: Pick<KvorumError, 'code' | 'message'>): KvorumError =>
    new KvorumError(code, message, { outcome: mayBeProposed ? 'unknown' : 'not-applied' });

  while (signal?.aborted !== true) {
    const attemptMs = Math.min(timeoutMs, Math.max(ATTEMPT_MS, performance.now() - startMs));
    const answers = await Promise.all(members().map((node) => ask(node, { type: 'finalize' }, attemptMs)));
    const lost = answers.filter((answer) => answer instanceof KvorumError);
    const replies = answers.flatMap((answer) => (answer instanceof KvorumError ? [] : answer));
    const refusals = replies.filter((reply) => reply.type === 'refused');
    const finalized = replies.find((reply) => reply.type === 'layout')?.layout;
    mayBeProposed ||= lost.length > 0 || refusals.some(({ code }) => code === 'outcome-unknown');

    const errors = [...refusals, ...lost].map(failure);
    const permanent = errors.find(({ retryable }) => !retryable);
    if (permanent !== undefined) throw permanent;
    const isLate = performance.now() >= deadlineMs;
    if (finalized !== undefined && (refusals.length === 0 || isLate)) {
      return { clusterVersion: clusterVersionOf(finalized), changed: !wasFinal };
    }
    if (isLate) throw errors[0] ?? failure({ code: 'unavailable', message: 'no member reported its cluster version' });
    await delay(POLL_MS);
  }
  throw failure({ code: 'cancelled', message: 'finalize was cancelled' });
}

function statusOf(answer: Answer): NodeStatus | undefined {
  return !(answer instanceof KvorumError) && answer.type === 'status' ? parseNodeStatus(answer.json) : undefined;
}

/** A member of an older release would answer for its own newest version: it would report success, or even propose that version. */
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
