/**
 * The dialect of client protocol 13, spoken by release 0.4. It knows no quotas. A node that joins with it supports
 * cluster version 4 at most.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';
import { withAliases, withStoredBounds } from './key-aliases.ts';
import { protocol14 } from './protocol-14.ts';

export const protocol13 = {
  importsOwnersLast: true,

  supports: (body: RequestBody): boolean => body.type !== 'scrub',

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 4 } : withStoredBounds(request),

  translateReply: withAliases,

  downgradeReply: (reply: ReplyBody): ReplyBody => {
    if (reply.type === 'watched' && reply.parts.some((part) => 'largeCommits' in part))
      return { ...reply, parts: reply.parts.map((part) => ({ ...part, largeCommits: undefined })) };
    return reply.type === 'layout' && reply.layout?.quotas
      ? { ...reply, layout: { ...reply.layout, quotas: undefined, singleLeader: undefined } }
      : protocol14.downgradeReply(reply);
  },
};
