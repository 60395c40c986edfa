/**
 * The client protocol of the previous release. A new version only adds encodings, so one decoder reads all. A dialect
 * translates messages at the node's connection, and the code behind it sees the current version only.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';

/** @internal */
export interface Dialect {
  /** Adds to a received request what its version implies. */
  upgradeRequest(request: RequestBody): RequestBody;
  /** Removes from a reply what a client of this version cannot decode. */
  downgradeReply(reply: ReplyBody): ReplyBody;
}

/** Release 0.8 supports cluster version 8. */
const protocol17: Dialect = {
  upgradeRequest: (request) => (request.type === 'check-in' ? { ...request, clusterVersionMax: 8 } : request),
  downgradeReply: (reply) => reply,
};

/** The dialect of a connection's negotiated version; undefined for the current one. @internal */
export function dialectOf(protocolVersion: number | undefined): Dialect | undefined {
  return protocolVersion === 17 ? protocol17 : undefined;
}
