/**
 * The dialer of a client that acts for a caller of a gateway: it reaches this node in process, and the other nodes over
 * WebSocket.
 *
 * Invariants: every node sees the caller's own credential; this node's certificate is presented only for a caller who
 * presented a node certificate; a token is never sent in plaintext.
 */
import type { Address, ConnectionHandlers, Credential, Dialer } from '@kvorum/common';
import { isSameAddress } from '@kvorum/common';
import { CLIENT_NAME_HEADER, ownClientNames } from '@kvorum/common/internal';
import type { ClientRegistry } from '../clients/client-registry.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { createWsDialer } from '../websocket/ws-dialer.ts';
import type { LocalEndpoint } from './local-connection.ts';
import { connectLocally } from './local-connection.ts';

export interface DialingNode {
  readonly node: LocalEndpoint & { readonly heartbeatRoundMs: number };
  /** The advertised address. */
  readonly address: Address;
  /** The node's TLS settings; undefined without certificates. */
  readonly tls: NodeTls | undefined;
  readonly registry: Pick<ClientRegistry, 'localAccount'>;
  /**
   * The memory watch, which is told of traffic. One turn of the event loop can deliver many large replies, and a
   * gateway copies each several times.
   */
  readonly memory?: { onTraffic(bytes: number): void } | undefined;
}

/** `authorization` is the header that a token came in. */
export function callerDialer(
  { node, address, tls, registry, memory }: DialingNode,
  credential: Credential,
  authorization = '',
): Dialer {
  const headers = {
    [CLIENT_NAME_HEADER]: ownClientNames.gateway,
    ...(credential.type === 'token' && { authorization }),
  };
  const remote = createWsDialer(tls && { dial: (to, attempt) => tls.dial(to, attempt, credential.type) }, headers);
  const watched = (handlers: ConnectionHandlers): ConnectionHandlers => ({
    ...handlers,
    onFrame: (frame) => {
      handlers.onFrame(frame);
      memory?.onTraffic(frame.length);
    },
  });
  return {
    dial: (to, handlers) =>
      isSameAddress(to, address)
        ? connectLocally(node, credential, watched(handlers), registry.localAccount(credential))
        : remote.dial(to, watched(handlers)),
    localAddress: address,
    // The TCP and WebSocket handshakes take a round trip each. The client allows twice as long, which covers TLS.
    expectedConnectMs: () => 2 * node.heartbeatRoundMs,
  };
}
