/**
 * The client protocols of earlier releases. A new version only adds encodings, so one decoder reads all. A dialect
 * translates messages at the node's connection, and the code behind it sees the current version only.
 */
import type { Layout } from '../layout/layout.ts';
import type { ReplyBody, RequestBody } from './client-protocol.ts';

/** @internal */
export interface Dialect {
  /** Whether a client of this version can use a cluster after a split. */
  readonly knowsSplits: boolean;
  /** Why a client of this version cannot use a cluster with this layout, with the remedy; undefined if it can. */
  whyUnfit(layout: Layout | undefined): string | undefined;
  /** Adds to a received request what its version implies. */
  upgradeRequest(request: RequestBody): RequestBody;
  /** Removes from a reply what a client of this version cannot decode. */
  downgradeReply(reply: ReplyBody): ReplyBody;
}

/** Release 0.7 shows a refused handshake only under the conditions in release-mismatch.ts. */
const SPLIT_NEEDS_UPGRADE =
  'this cluster has split its partitions, which a client of release 0.7 cannot follow; upgrade the client to 0.8 or later';

const current: Dialect = {
  knowsSplits: true,
  whyUnfit: () => undefined,
  upgradeRequest: (request) => request,
  downgradeReply: (reply) => reply,
};

/** Release 0.8 supports cluster version 8. */
const protocol17: Dialect = {
  ...current,
  upgradeRequest: (request) => (request.type === 'check-in' ? { ...request, clusterVersionMax: 8 } : request),
};

/** Release 0.7 supports cluster version 7, and knows neither splits nor the deadline in a record. */
const protocol16: Dialect = {
  knowsSplits: false,
  whyUnfit: (layout) => (layout?.formerCounts === undefined ? undefined : SPLIT_NEEDS_UPGRADE),
  upgradeRequest: (request) => (request.type === 'check-in' ? { ...request, clusterVersionMax: 7 } : request),
  downgradeReply: (newest) => {
    const reply = protocol17.downgradeReply(newest);
    if (reply.type === 'record') return { ...reply, unixMs: undefined };
    return reply.type === 'layout' && reply.layout !== undefined ? layoutWithoutSplits(reply.layout) : reply;
  },
};

/** A split in preparation looks like a rebalance, and the default single leader like one that an operator chose. */
function layoutWithoutSplits(layout: Layout): ReplyBody {
  const { epoch, goal, formerCounts, singleLeader } = layout;
  if (formerCounts !== undefined)
    return { type: 'refused', code: 'unsupported-version', message: SPLIT_NEEDS_UPGRADE, leader: 0, epoch };
  const known = {
    goal: goal && { ...goal, partitions: undefined },
    singleLeader: singleLeader && { preferred: singleLeader.preferred },
  };
  return { type: 'layout', layout: { ...layout, ...known } };
}

/** The dialect of a connection's negotiated version. @internal */
export function dialectOf(protocolVersion: number | undefined): Dialect {
  if (protocolVersion === 16) return protocol16;
  return protocolVersion === 17 ? protocol17 : current;
}
