/**
 * Asks a node for its identity, with a `status` request as the first frame of a connection.
 */
import { tryDecode } from '../encoding/codec.ts';
import type { NodeIdentity } from '../ports.ts';
import { statusFieldsOf } from '../status/status.ts';
import { decodeReplies } from './reply-codec.ts';
import { encodeRequests } from './request-codec.ts';

/** Encodes the `status` request. Its id is 0, which is below that of every later request. @internal */
export function encodeIdentityRequest(): Uint8Array {
  return encodeRequests([{ id: 0, body: { type: 'status' } }]);
}

/**
 * Decodes a node's identity. Returns undefined if the frame is not a status reply. `address` is the one that the node
 * advertises.
 * @internal
 */
export function decodeIdentityReply(frame: Uint8Array): (NodeIdentity & { readonly address: unknown }) | undefined {
  return tryDecode(() => {
    const body = decodeReplies(frame)[0]?.body;
    if (body?.type !== 'status') return undefined;
    const { clusterId, node, address } = statusFieldsOf(body.json);
    return typeof clusterId === 'string' && typeof node === 'number' ? { clusterId, node, address } : undefined;
  });
}
