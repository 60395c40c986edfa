/**
 * The headers of the WebSocket handshake, by which nodes check that they belong to the same cluster before any frame is
 * read.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Address, NodeIdentity } from '@kvorum/common';
import { formatAddress, identityHeaders, parseAddress, ProtocolRange, readIdentityHeaders } from '@kvorum/common';
import { releaseOf } from '@kvorum/common/internal';
import type { ClusterVersion } from '../../core/layout/cluster-version.ts';
import { NEWEST_VERSION, PREVIOUS_VERSION } from '../../core/layout/cluster-version.ts';

export const PEER_PATH = '/peer';
/** The newest version of the protocol between nodes. */
export const PEER_PROTOCOL_VERSION = NEWEST_VERSION.peerProtocol;

/** The peer protocols that a member of a cluster of this version speaks. */
export function peerProtocolsAt(version: ClusterVersion = PREVIOUS_VERSION): ProtocolRange {
  return new ProtocolRange('peer', version.peerProtocol, PEER_PROTOCOL_VERSION);
}

/**
 * The refusal of a node whose newest peer protocol is `offered`. Released nodes show a refusal only if it is ASCII and
 * has at most 200 characters.
 */
export function describePeerMismatch(offered: number): string {
  const own = releaseOf(NEWEST_VERSION.number);
  // Each release has added one cluster version and one peer protocol.
  const other = releaseOf(Math.max(0, NEWEST_VERSION.number + offered - PEER_PROTOCOL_VERSION));
  return offered > PEER_PROTOCOL_VERSION
    ? `this server runs release ${own}, which is too old for a node of release ${other}; upgrade this server`
    : `this server runs release ${own}, and its cluster accepts no node of release ${other}; upgrade your node to ${own}`;
}

const ADDRESS = 'x-kvorum-address';
const RUN = 'x-kvorum-run';
/** The ID of the node that the caller wants to reach. */
export const CALLEE = 'x-kvorum-callee';

export interface PeerIdentity extends NodeIdentity {
  readonly address: Address;
  /** Random for each process. */
  readonly run: string;
}

export function peerHeaders({ address, run, ...identity }: PeerIdentity): Record<string, string> {
  return { ...identityHeaders(identity), [ADDRESS]: formatAddress(address), [RUN]: run };
}

/** Returns undefined if a required header is missing or malformed. */
export function readPeerHeaders(headers: IncomingHttpHeaders): PeerIdentity | undefined {
  const { [ADDRESS]: addressText, [RUN]: run } = headers;
  const identity = readIdentityHeaders(headers);
  const address = typeof addressText === 'string' ? parseAddress(addressText) : undefined;
  return identity && address && typeof run === 'string' ? { ...identity, address, run } : undefined;
}
