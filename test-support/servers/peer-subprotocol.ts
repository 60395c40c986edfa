import { PEER_PROTOCOL_VERSION } from '../../packages/server/src/adapters/websocket/peer-handshake.ts';

/** What a test offers when it dials as a node of the newest version. */
export const PEER_SUBPROTOCOL = `kvorum.peer.${PEER_PROTOCOL_VERSION}`;
