/**
 * The dialect of client protocol 15, spoken by release 0.6. It knows no setting of the leaders. A node that joins with
 * it supports cluster version 6 at most.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';
import { protocol16 } from './protocol-16.ts';

export const protocol15 = {
  readsWideVerdicts: true,

  supports: (): boolean => true,

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 6 } : request,

  downgradeReply: (reply: ReplyBody): ReplyBody =>
    reply.type === 'layout' && reply.layout?.singleLeader
      ? { ...reply, layout: { ...reply.layout, singleLeader: undefined } }
      : protocol16.downgradeReply(reply),
};
