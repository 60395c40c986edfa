/**
 * The headers of the WebSocket handshake, by which nodes check that they belong to the same cluster before any frame is
 * read.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Address, NodeIdentity } from '@kvorum/common';
import { formatAddress, identityHeaders, parseAddress, ProtocolRange, readIdentityHeaders } from '@kvorum/common';
import type { ClusterVersion } from '../../core/layout/cluster-version.ts';
import { NEWEST_VERSION, OLDEST_VERSION } from '../../core/layout/cluster-version.ts';

export const PEER_PATH = '/peer';
/** The newest version of the protocol between nodes. */
export const PEER_PROTOCOL_VERSION = NEWEST_VERSION.peerProtocol;

/** The peer protocols that a member of a cluster of this version speaks. */
export function peerProtocolsAt(version: ClusterVersion = OLDEST_VERSION): ProtocolRange {
  return new ProtocolRange('peer', version.peerProtocol, PEER_PROTOCOL_VERSION);
}

const ADDRESS = 'x-kvorum-address';
const RUN = 'x-kvorum-run';
/** The ID of the node that the caller wants to reach. Callers before release 0.4 omit it. */
export const CALLEE = 'x-kvorum-callee';

export interface PeerIdentity extends NodeIdentity {
  readonly address: Address;
  /** Random for each process. A node of release b16603c has none. */
  readonly run?: string | undefined;
}

export function peerHeaders({ address, run, ...identity }: PeerIdentity): Record<string, string> {
  return { ...identityHeaders(identity), [ADDRESS]: formatAddress(address), ...(run !== undefined && { [RUN]: run }) };
}

/** Returns undefined if a required header is missing or malformed. */
export function readPeerHeaders(headers: IncomingHttpHeaders): PeerIdentity | undefined {
  const { [ADDRESS]: addressText, [RUN]: run } = headers;
  const identity = readIdentityHeaders(headers);
  const address = typeof addressText === 'string' ? parseAddress(addressText) : undefined;
  return identity && address && { ...identity, address, run: typeof run === 'string' ? run : undefined };
}
