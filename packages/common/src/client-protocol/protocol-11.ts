/**
 * The dialect of client protocol 11, spoken by release 0.2.0. It knows the layout formats up to 3, and cannot back up or restore tokens or
 * list locks. Labelled claims and `lease-break` need no check: a client sends them only after it has seen cluster version 3.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';

export const protocol11 = {
  supports: (body: RequestBody): boolean => {
    if (body.type === 'group') return !('query' in body.request) || body.request.query.type !== 'lock-list';
    return body.type !== 'access' || !['backup', 'restore'].includes(body.request.type);
  },

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 2 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody =>
    reply.type === 'layout' && reply.layout?.removed
      ? { ...reply, layout: { ...reply.layout, removed: undefined } }
      : reply,
};
