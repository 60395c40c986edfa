/**
 * The client's side of finalizing an upgrade: asks every member until all that answer have the new cluster version.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Address, Layout, ReplyBody } from '@kvorum/common';
import { clusterVersionOf, KvorumError } from '@kvorum/common';
import type { ClientCore } from '../core/index.ts';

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

const POLL_MS = 50;
const ATTEMPT_MS_MAX = 2000;

export async function finalizeUpgrade(
  core: Pick<ClientCore, 'ask' | 'layout'>,
  layout: Layout,
  { timeoutMs, signal }: FinalizeSettings,
): Promise<FinalizeResult> {
  const deadlineMs = performance.now() + timeoutMs;
  const ask = (address: Address): Promise<ReplyBody | KvorumError> =>
    new Promise((resolve) => core.ask(address, { type: 'finalize' }, Math.min(timeoutMs, ATTEMPT_MS_MAX), resolve));
  let isProposed = false;
  const failure = ({ code, message }: Pick<KvorumError, 'code' | 'message'>): KvorumError =>
    new KvorumError(code, message, { outcome: isProposed ? 'unknown' : 'not-applied' });

  while (signal?.aborted !== true) {
    const answers = await Promise.all((core.layout ?? layout).nodes.map(({ address }) => ask(address)));
    const replies = answers.flatMap((answer) => (answer instanceof KvorumError ? [] : answer));
    const refusals = replies.filter((reply) => reply.type === 'refused');
    const finalized = replies.find((reply) => reply.type === 'layout')?.layout;
    // If no member answered, one may have proposed it unheard.
    isProposed ||= replies.length === 0 || refusals.some(({ code }) => code === 'outcome-unknown');

    const errors = [...refusals, ...answers.filter((answer) => answer instanceof KvorumError)].map(failure);
    const permanent = errors.find(({ retryable }) => !retryable);
    if (permanent !== undefined) throw permanent;
    const isLate = performance.now() >= deadlineMs;
    if (finalized !== undefined && (refusals.length === 0 || isLate)) {
      return { clusterVersion: clusterVersionOf(finalized), changed: isProposed };
    }
    if (isLate) throw errors[0] ?? failure({ code: 'unavailable', message: 'no member reported its cluster version' });
    await delay(POLL_MS);
  }
  throw failure({ code: 'cancelled', message: 'finalize was cancelled' });
}
