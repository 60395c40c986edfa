/**
 * How nodes prove to each other that they belong together, in the headers of the websocket handshake, before a frame is read.
 */
import type { IncomingHttpHeaders } from 'node:http';
import type { Address, NodeId } from '@kvorum/common';
import { formatAddress, parseAddress, ProtocolRange } from '@kvorum/common';
import type { ClusterVersion } from '../../core/versions/cluster-version.ts';
import { NEWEST_VERSION, OLDEST_VERSION } from '../../core/versions/cluster-version.ts';

export const PEER_PATH = '/peer';
/** The newest version of the frames between nodes. Version 10 adds layouts of format 2 to version 9. */
export const PEER_PROTOCOL_VERSION = NEWEST_VERSION.peerProtocol;
export const PEER_SUBPROTOCOL = `kvorum.peer.${PEER_PROTOCOL_VERSION}`;

/** The peer protocols that a member of a cluster of this version speaks. */
export function peerProtocolsAt(version: ClusterVersion = OLDEST_VERSION): ProtocolRange {
  return new ProtocolRange('peer', version.peerProtocol, PEER_PROTOCOL_VERSION);
}

const CLUSTER = 'x-kvorum-cluster';
const NODE = 'x-kvorum-node';
const ADDRESS = 'x-kvorum-address';

export interface PeerIdentity {
  readonly clusterId: string;
  readonly node: NodeId;
  readonly address: Address;
}

export function peerHeaders(identity: PeerIdentity): Record<string, string> {
  return {
    [CLUSTER]: identity.clusterId,
    [NODE]: String(identity.node),
    [ADDRESS]: formatAddress(identity.address),
  };
}

/** Undefined when a header is missing or no identity. */
export function readPeerHeaders(headers: IncomingHttpHeaders): PeerIdentity | undefined {
  const { [CLUSTER]: clusterId, [NODE]: node, [ADDRESS]: addressText } = headers;
  const address = typeof addressText === 'string' ? parseAddress(addressText) : undefined;
  if (typeof clusterId !== 'string' || typeof node !== 'string' || !/^\d{1,9}$/.test(node)) return undefined;
  return address && { clusterId, node: Number(node), address };
}
