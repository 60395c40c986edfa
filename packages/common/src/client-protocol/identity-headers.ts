/**
 * The identity of a node in the headers of a WebSocket handshake. A response names the node that accepted the
 * connection. A client's request may name the node that it wants, and the server then relays the connection to that
 * node.
 */
import type { NodeIdentity } from '../ports.ts';

const CLUSTER = 'x-kvorum-cluster';
const NODE = 'x-kvorum-node';

/** @internal */
export function identityHeaders({ clusterId, node }: NodeIdentity): Record<string, string> {
  return { [CLUSTER]: clusterId, [NODE]: String(node) };
}

/** Undefined if a header is missing or malformed. @internal */
export function readIdentityHeaders(headers: Readonly<Record<string, unknown>>): NodeIdentity | undefined {
  const { [CLUSTER]: clusterId, [NODE]: node } = headers;
  if (typeof clusterId !== 'string' || !/^[\x20-\x7e]*$/.test(clusterId)) return undefined;
  return typeof node === 'string' && /^\d{1,9}$/.test(node) ? { clusterId, node: Number(node) } : undefined;
}
