/**
 * Older versions of the client protocol. A new version only adds encodings, so one decoder reads them all. A dialect
 * translates messages at the connection, and the code behind it sees the current version only.
 */
import type { ReplyBody, RequestBody } from './client-protocol.ts';
import { protocol10 } from './protocol-10.ts';
import { protocol11 } from './protocol-11.ts';
import { protocol12 } from './protocol-12.ts';
import { protocol13 } from './protocol-13.ts';
import { protocol14 } from './protocol-14.ts';
import { protocol15 } from './protocol-15.ts';
import { protocol16 } from './protocol-16.ts';

/** @internal */
export interface Dialect {
  /** True if a client of this version judges the freshness of each watch only by that watch's own stream. */
  readonly needsEveryProgressReport?: boolean;
  /** True if a client of this version takes backups from cluster snapshots, and does not ask for their hidden keys. */
  readonly omitsHiddenKeys?: boolean;
  /** True if an import by a client of this version writes attachments before their owner records. */
  readonly importsOwnersLast?: boolean;
  /** True if a client of this version decodes the verdict of a transaction in more than 64 partitions. */
  readonly readsWideVerdicts?: boolean;
  /** Whether a server of this version can decode the request. */
  supports(request: RequestBody): boolean;
  /** Adds to a received request what its version implies. */
  upgradeRequest(request: RequestBody): RequestBody;
  /** Rewrites the single reply to a request, where the change depends on what the client asked. @internal */
  translateReply?(asked: RequestBody, reply: ReplyBody): ReplyBody;
  /** Removes from a reply what a client of this version cannot decode. */
  downgradeReply(reply: ReplyBody): ReplyBody;
}

const current: Dialect = {
  readsWideVerdicts: true,
  supports: () => true,
  upgradeRequest: (request) => request,
  downgradeReply: (reply) => reply,
};

/** The dialect of a connection's negotiated version. @internal */
export function dialectOf(protocolVersion: number | undefined): Dialect {
  if (protocolVersion === 10) return protocol10;
  if (protocolVersion === 11) return protocol11;
  if (protocolVersion === 12) return protocol12;
  if (protocolVersion === 13) return protocol13;
  if (protocolVersion === 14) return protocol14;
  if (protocolVersion === 15) return protocol15;
  return protocolVersion === 16 ? protocol16 : current;
}
