/**
 * Polls a roster for a caller that asks only once, and must tell a dead node from a distant one. Stateless.
 *
 * Invariant: a silent node that a peer suspects gets only the first attempt. Any other member is awaited until the
 * caller's timeout.
 */
import { performance } from 'node:perf_hooks';
import type { NodeId } from '@kvorum/common';
import type { NodeAnswer, Roster, Target } from './node-answer.ts';
import { serverOf } from './node-answer.ts';
import type { AskStatus, TimedAnswer } from './status-collector.ts';
import { StatusCollector } from './status-collector.ts';

/** Healthy nodes nearby answer well within this time. */
const FIRST_ATTEMPT_MS = 1000;

/**
 * Returns the answers in the roster's order. A negative id marks a server that need not be a member, which is awaited
 * only while no other one answers.
 */
export async function askAll(
  ask: AskStatus,
  roster: Roster,
  timeoutMs: number,
  attemptMs = Math.min(FIRST_ATTEMPT_MS, timeoutMs),
): Promise<NodeAnswer[]> {
  const deadlineMs = performance.now() + timeoutMs;
  const collector = new StatusCollector({ attemptMs, attemptMsMax: timeoutMs });
  const answers = new Map<NodeId, TimedAnswer>();
  const poll = async (node: Target): Promise<void> => {
    const graceMs = Math.max(0, Math.min(attemptMs, deadlineMs - performance.now()));
    const answer = await collector.poll(ask, roster, node, { graceMs });
    if (answer.status !== undefined || answers.get(node.id)?.status === undefined) answers.set(node.id, answer);
  };
  const awaited = (): Target[] => {
    const servers = [...answers.values()].flatMap((answer) => serverOf(roster, answer) ?? []);
    const hasAnswer = [...answers.values()].some(({ status, displacedBy }) => status ?? displacedBy);
    const mayBeUp = (id: NodeId): boolean =>
      id < 0 ? !hasAnswer : !servers.some(({ suspected }) => suspected.includes(id));
    return roster.nodes.filter(({ id }) => answers.get(id)?.isTimedOut === true && mayBeUp(id));
  };
  await Promise.all(roster.nodes.map(poll));
  while (awaited().length > 0 && performance.now() < deadlineMs) {
    // The peers may have begun to suspect a node since they answered.
    await Promise.all(roster.nodes.filter(({ id }) => answers.get(id)?.status !== undefined).map(poll));
    await Promise.all(awaited().map(poll));
  }
  return roster.nodes.flatMap(({ id }) => answers.get(id) ?? []);
}
