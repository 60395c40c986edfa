/**
 * Refuses the clients of the previous release once the cluster has split, because they cannot route its keys. The web
 * server refuses their new connections. Until then, they are told the limits that they cannot know. Stateless.
 */
import type { CommandOutcome, Dialect, Layout, ReplyBody, RequestBody } from '@kvorum/common';
import { failureText, LEASE_KEYS_MAX } from '@kvorum/common';
import { hasRule, shareOf } from '@kvorum/common/internal';
import { refusal } from '../messages/replies.ts';
import type { Responder } from '../requests/responder.ts';

/** The answer to a request of a client that cannot use the layout; undefined if the request may be served. */
export function refuseOutdated(dialect: Dialect, body: RequestBody, layout: Layout | undefined): ReplyBody | undefined {
  const reason = dialect.whyUnfit(layout);
  if (reason === undefined) return undefined;
  // A join request has a refusal of its own, which also notes an outdated spare for the status.
  if (body.type === 'check-in') return undefined;
  // A client would repeat this request until its timeout, whereas the refusal of its first command ends the call.
  if (body.type === 'group' && body.request.type === 'open-session') return undefined;
  return body.type === 'watch' ? endOfStream(reason) : refusal('unsupported-version', reason);
}

/** A watch of the previous release would take `unsupported-version` for a lagging node, and retry forever. */
export function endOfStream(reason: string): ReplyBody {
  return refusal('unsupported', reason);
}

/**
 * Such a client explains a failed `limit-exceeded` with the limits of twelve partitions, but shows the message of a
 * refusal. The returned responder turns the one into the other, if this cluster has other limits.
 */
export function explainingLimits(responder: Responder, body: RequestBody, layout: Layout | undefined): Responder {
  if (body.type !== 'group' || body.request.type !== 'execute' || !hasLargerLimits(layout)) return responder;
  const explained = (outcome: CommandOutcome): CommandOutcome => {
    const result = outcome.type === 'verdict' ? outcome.outcome : outcome;
    if (result.type !== 'failed' || result.code !== 'limit-exceeded') return outcome;
    return { type: 'refused', code: result.code, message: failureText(result.code, layout) };
  };
  const reply = (answer: ReplyBody): void =>
    responder.reply(answer.type === 'results' ? { ...answer, results: answer.results.map(explained) } : answer);
  return { reply, push: reply, credit: 0, isAbandoned: () => responder.isAbandoned(), onCredit: () => undefined };
}

function hasLargerLimits(layout: Layout | undefined): boolean {
  if (layout === undefined || !hasRule(layout, 'sharedLimits')) return false;
  return shareOf(LEASE_KEYS_MAX, layout.groups.length - 1) > LEASE_KEYS_MAX;
}
