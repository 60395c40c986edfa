/**
 * The dialect of client protocol 11, spoken by release 0.2.0.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';

export const protocol11 = {
  supports: (): boolean => true,

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 2 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody => reply,
};
