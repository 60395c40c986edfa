/**
 * The dialect of client protocol 10, spoken by release b16603c. It lacks the requests `finalize`, `change`, `access`,
 * `watch` and `snapshot`, the extended join request and all but the basic operations. It knows only layout format 1,
 * and no expiring keys.
 */
import { CommandCursor } from '../key-value/command-block.ts';
import { hasExpiringKeys } from '../key-value/export-page.ts';
import { operationTypes } from '../key-value/operations.ts';
import type { Page } from '../key-value/scan.ts';
import type { Layout } from '../layout/layout.ts';
import type { GroupRequest, ReplyBody, RequestBody } from './client-protocol.ts';
import { isExtendedJoin } from './join-protocol.ts';

const NEWER_REQUESTS: ReadonlySet<RequestBody['type']> = new Set([
  'finalize',
  'change',
  'access',
  'watch',
  'clients',
  'snapshot',
  'scrub',
]);

export const protocol10 = {
  supports: (request: RequestBody): boolean => {
    if (request.type === 'group') return hasOnlyBasicOperations(request.request);
    return !NEWER_REQUESTS.has(request.type) && !isExtendedJoin(request);
  },

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 1 } : request,

  // A join reply needs no downgrade: a cluster above version 1 rejects a node that speaks this protocol.
  downgradeReply: (reply: ReplyBody): ReplyBody => {
    if (reply.type === 'page' && hasExpiringKeys(reply)) return { ...reply, ...withoutExpiry(reply) };
    return reply.type === 'layout' ? { type: 'layout', layout: reply.layout && inFormat1(reply.layout) } : reply;
  },
};

function hasOnlyBasicOperations(request: GroupRequest): boolean {
  if (request.type === 'execute') {
    for (const command = new CommandCursor(request.commands); command.next();)
      if (!operationTypes.has(command.type)) return false;
  }
  return !('query' in request) || request.query.type === 'gets' || operationTypes.has(request.query.type);
}

/** An old client's backup has no leased keys either. It keeps the keys that have a TTL, but not the TTL. */
function withoutExpiry(page: Page): Page {
  const entries = page.entries
    .filter(({ lease }) => lease === undefined)
    .map(({ key, version, value }) => ({ key, version, value }));
  return { entries, count: entries.length, next: page.next };
}

function inFormat1({ clusterId, epoch, routing, nodes, groups }: Layout): Layout {
  return {
    clusterId,
    epoch,
    routing,
    nodes: nodes.map(({ id, address, instance }) => ({ id, address, instance })),
    groups: groups.map(({ id, members, protocol }) => ({ id, members, protocol })),
  };
}
