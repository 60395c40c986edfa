/** The dialect of client protocol 12, spoken by release 0.3. A node that joins with it supports cluster version 3 at most. */
import type { ReplyBody, RequestBody } from './client-protocol.ts';

export const protocol12 = {
  supports: (body: RequestBody): boolean => body.type !== 'clients',

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 3 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody => reply,
};
