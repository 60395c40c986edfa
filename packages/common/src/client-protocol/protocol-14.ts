/** The dialect of client protocol 14, spoken by release 0.5. A node that joins with it supports cluster version 5. */
import type { RequestBody } from './client-protocol.ts';
import { withAliases, withStoredBounds } from './key-aliases.ts';
import { protocol15 } from './protocol-15.ts';

export const protocol14 = {
  supports: (body: RequestBody): boolean => body.type !== 'scrub',

  upgradeRequest: (request: RequestBody): RequestBody =>
    request.type === 'check-in' ? { ...request, clusterVersionMax: 5 } : withStoredBounds(request),

  translateReply: withAliases,

  downgradeReply: protocol15.downgradeReply,
};
