/**
 * The dialect of client protocol 11, spoken by release 0.2.0. It knows the layout formats up to 3, and cannot back up or restore tokens.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';

export const protocol11 = {
  supports: (body: RequestBody): boolean =>
    body.type !== 'access' || !['backup', 'restore'].includes(body.request.type),

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 2 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody =>
    reply.type === 'layout' && reply.layout?.removed
      ? { ...reply, layout: { ...reply.layout, removed: undefined } }
      : reply,
};
