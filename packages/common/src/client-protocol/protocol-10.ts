/**
 * The dialect of client protocol 10, spoken by release b16603c. It lacks the requests `finalize`, `change` and `access` and the
 * extended join request, and knows only layout format 1.
 */
import type { Layout } from '../layout/layout.ts';
import type { ReplyBody, RequestBody } from './client-protocol.ts';
import { isExtendedJoin } from './join-protocol.ts';

export const protocol10 = {
  supports: (request: RequestBody): boolean =>
    request.type !== 'finalize' &&
    request.type !== 'change' &&
    request.type !== 'access' &&
    request.type !== 'watch' &&
    !isExtendedJoin(request),

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 1 } : request,

  // A join reply needs no downgrade: a cluster above version 1 rejects a node that speaks this protocol.
  downgradeReply: (reply: ReplyBody): ReplyBody =>
    reply.type === 'layout' ? { type: 'layout', layout: reply.layout && inFormat1(reply.layout) } : reply,
};

function inFormat1({ clusterId, epoch, routing, nodes, groups }: Layout): Layout {
  return {
    clusterId,
    epoch,
    routing,
    nodes: nodes.map(({ id, address, instance }) => ({ id, address, instance })),
    groups: groups.map(({ id, members, protocol }) => ({ id, members, protocol })),
  };
}
