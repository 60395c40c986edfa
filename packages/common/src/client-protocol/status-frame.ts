/**
 * Asking a node who it is, in a way that every release answers: by a `status` request as the first frame of a connection.
 */
import { tryDecode } from '../codec.ts';
import type { NodeIdentity } from '../ports.ts';
import { statusFieldsOf } from '../status.ts';
import { decodeReplies } from './reply-codec.ts';
import { encodeRequests } from './request-codec.ts';

/** Its id is below that of every request that follows. @internal */
export function encodeIdentityRequest(): Uint8Array {
  return encodeRequests([{ id: 0, body: { type: 'status' } }]);
}

/** Undefined if the frame is no status. `address` is the one that the node advertises. @internal */
export function decodeIdentityReply(frame: Uint8Array): (NodeIdentity & { readonly address: unknown }) | undefined {
  return tryDecode(() => {
    const body = decodeReplies(frame)[0]?.body;
    if (body?.type !== 'status') return undefined;
    const { clusterId, node, address } = statusFieldsOf(body.json);
    return typeof clusterId === 'string' && typeof node === 'number' ? { clusterId, node, address } : undefined;
  });
}
