/**
 * Asks many nodes for their status. The suspicions that their peers report tell a dead node from a distant one.
 * Stateless.
 *
 * Invariant: a silent node that a peer suspects gets only the first attempt. Any other node is awaited until the
 * caller's timeout.
 */
import { performance } from 'node:perf_hooks';
import type { NodeId } from '@kvorum/common';
import type { NodeStatus } from './node-status.ts';

/** Healthy nodes nearby answer well within this time. */
const FIRST_ATTEMPT_MS = 1000;

interface Answer {
  readonly status: NodeStatus | undefined;
}

/**
 * Returns the answers in the order of `targets`. A target without an `id` is waited for only while no other one
 * answers.
 */
export async function askAll<Target extends { readonly id?: NodeId | undefined }, Result extends Answer>(
  targets: readonly Target[],
  ask: (target: Target, timeoutMs: number) => Promise<Result>,
  timeoutMs: number,
  firstAttemptMs = Math.min(FIRST_ATTEMPT_MS, timeoutMs),
): Promise<Result[]> {
  const deadlineMs = performance.now() + timeoutMs;
  const attempt = async (target: Target, attemptMs: number) => {
    const startMs = performance.now();
    const result = await ask(target, attemptMs);
    // A refusal arrives well before the timeout. The margin allows for a timer that fires a little early.
    return { target, result, isSilent: result.status === undefined && performance.now() - startMs > 0.9 * attemptMs };
  };
  const entries = await Promise.all(targets.map((target) => attempt(target, firstAttemptMs)));
  const awaited = (): typeof entries => {
    const statuses = entries.flatMap(({ result }) => result.status ?? []);
    const mayBeUp = ({ id }: Target): boolean =>
      statuses.length === 0 || (id !== undefined && !statuses.some(({ suspected }) => suspected.includes(id)));
    return entries.filter(({ target, isSilent }) => isSilent && mayBeUp(target));
  };
  const repeat = (some: typeof entries, attemptMs: number): Promise<unknown> =>
    Promise.all(
      some.map(async (entry) => {
        const next = await attempt(entry.target, Math.max(1, Math.min(attemptMs, deadlineMs - performance.now())));
        if (entry.result.status === undefined || next.result.status !== undefined) Object.assign(entry, next);
      }),
    );
  for (let attemptMs = 2 * firstAttemptMs; awaited().length > 0 && performance.now() < deadlineMs; attemptMs *= 2) {
    // The peers may have begun to suspect the node since they answered.
    await repeat(
      entries.filter(({ result }) => result.status !== undefined),
      attemptMs / 2,
    );
    await repeat(awaited(), attemptMs);
  }
  return entries.map(({ result }) => result);
}
