/**
 * Refuses the clients of the previous release once the cluster has split, because they cannot route its keys.
 * Stateless. The web server refuses their new connections.
 */
import type { Dialect, Layout, ReplyBody, RequestBody } from '@kvorum/common';
import { refusal } from '../messages/replies.ts';

/** The answer to a request of a client that cannot use the layout; undefined if the request may be served. */
export function refuseOutdated(dialect: Dialect, body: RequestBody, layout: Layout | undefined): ReplyBody | undefined {
  const reason = dialect.whyUnfit(layout);
  if (reason === undefined) return undefined;
  // A client would repeat this request until its timeout, whereas the refusal of its first command ends the call.
  if (body.type === 'group' && body.request.type === 'open-session') return undefined;
  return body.type === 'watch' ? endOfStream(reason) : refusal('unsupported-version', reason);
}

/** A watch of the previous release would take `unsupported-version` for a lagging node, and retry forever. */
export function endOfStream(reason: string): ReplyBody {
  return refusal('unsupported', reason);
}
