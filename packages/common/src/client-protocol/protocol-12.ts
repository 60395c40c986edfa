/**
 * The dialect of client protocol 12, spoken by release 0.3. A node that joins with it supports cluster version 3 at
 * most.
 */
import type { CommandOutcome, ReplyBody, RequestBody } from './client-protocol.ts';
import { protocol13 } from './protocol-13.ts';

export const protocol12 = {
  omitsHiddenKeys: true,

  supports: (body: RequestBody): boolean => body.type !== 'clients' && protocol13.supports(body),

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 3 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody =>
    reply.type === 'results' && reply.results.some(isNewer)
      ? { ...reply, results: reply.results.map(downgraded) }
      : protocol13.downgradeReply(reply),
};

function isNewer(result: CommandOutcome): boolean {
  if (result.type === 'refused') return result.code === 'idempotency-expired';
  const outcome = result.type === 'verdict' ? result.outcome : result;
  return outcome.type === 'failed' && outcome.breach !== undefined;
}

function downgraded(result: CommandOutcome): CommandOutcome {
  if (!isNewer(result)) return result;
  // After any other refusal, these clients would report an executed write as not applied.
  if (result.type === 'refused') return { ...result, code: 'outcome-unknown' };
  const outcome = { type: 'failed', code: 'out-of-range' } as const;
  return result.type === 'verdict' ? { ...result, outcome } : outcome;
}
