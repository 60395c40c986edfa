/**
 * The dialect of client protocol 16, spoken by release 0.7. It knows no deadline in a record. A node that joins with
 * it supports cluster version 7.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';

export const protocol16 = {
  readsWideVerdicts: true,

  supports: (): boolean => true,

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 7 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody => (reply.type === 'record' ? { ...reply, unixMs: undefined } : reply),
};
