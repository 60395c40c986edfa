/**
 * Asking a node who it is, in a way that every release answers: by a `status` request as the first frame of a connection.
 */
import { DecodeError } from '../codec.ts';
import type { NodeIdentity } from '../ports.ts';
import { decodeReplies } from './reply-codec.ts';
import { encodeRequests } from './request-codec.ts';

/** Its id is below that of every request that follows. @internal */
export function encodeIdentityRequest(): Uint8Array {
  return encodeRequests([{ id: 0, body: { type: 'status' } }]);
}

/** Undefined if the frame is no status. `address` is the one that the node advertises. @internal */
export function decodeIdentityReply(frame: Uint8Array): (NodeIdentity & { readonly address: unknown }) | undefined {
  try {
    const body = decodeReplies(frame)[0]?.body;
    const status = body?.type === 'status' ? (JSON.parse(body.json) as Record<string, unknown> | null) : null;
    const { clusterId, node, address } = status ?? {};
    return typeof clusterId === 'string' && typeof node === 'number' ? { clusterId, node, address } : undefined;
  } catch (error) {
    if (error instanceof DecodeError || error instanceof SyntaxError) return undefined;
    throw error;
  }
}
