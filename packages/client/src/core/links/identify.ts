/**
 * Establishes which node is at the other end of a connection before the connection is used. The server says so in the
 * handshake. If a proxy drops those headers, the node is asked for its status.
 */
import type { Connection, ConnectionHandlers, NodeId, NodeIdentity } from '@kvorum/common';
import { decodeIdentityReply, encodeIdentityRequest, nodeName } from '@kvorum/common';

export interface IdentifyHandlers extends Omit<ConnectionHandlers, 'onOpen'> {
  /** `identity` is undefined only for a dialer that negotiates nothing, such as one in memory. */
  onOpen(identity: NodeIdentity | undefined): void;
}

export function dialAndIdentify(
  dial: (handlers: ConnectionHandlers) => Connection,
  handlers: IdentifyHandlers,
): Connection {
  let isAsking = false;
  const connection = dial({
    onOpen: () => {
      isAsking = connection.identity === undefined && connection.protocolVersion !== undefined;
      if (isAsking) connection.send(encodeIdentityRequest());
      else handlers.onOpen(connection.identity);
    },
    onFrame: (frame) => {
      if (!isAsking) return handlers.onFrame(frame);
      const identity = decodeIdentityReply(frame);
      if (identity === undefined) return connection.close('the server did not identify itself');
      isAsking = false;
      handlers.onOpen(identity);
    },
    onProgress: (isDelayed) => handlers.onProgress?.(isDelayed),
    onClose: (reason, code) => handlers.onClose(reason, code),
  });
  return connection;
}

/** A cluster, and the member that its layout names at an address, if any. */
export interface Expected {
  readonly clusterId: string;
  readonly node: NodeId | undefined;
}

/**
 * Describes the node that answered instead of the expected one. Returns undefined if they match, or if either is
 * unknown.
 */
export function mismatchOf(found: NodeIdentity | undefined, expected: Expected | undefined): string | undefined {
  if (found === undefined || expected === undefined) return undefined;
  const { clusterId, node } = expected;
  if (found.clusterId === clusterId && (node === undefined || found.node === node)) return undefined;
  const name = node === undefined ? 'a node' : nodeName(node);
  return `expected ${name} of cluster ${clusterId}, but reached ${describe(found, expected)}`;
}

function describe({ clusterId, node }: NodeIdentity, expected: Expected): string {
  if (node === 0) return 'a server that is not a member';
  return clusterId === expected.clusterId ? nodeName(node) : `cluster ${clusterId}`;
}
