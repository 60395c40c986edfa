/**
 * Relays a client's WebSocket to another member, for a client that can reach only this node. The handshake is forwarded
 * and the bytes are piped both ways, so the client verifies the identity of the target itself, and backpressure works
 * end to end.
 *
 * The target comes from the layout, never from the request, and a relayed request is not relayed again. A client that
 * came over TLS is relayed over TLS, with its own token and without this node's certificate, so the relay lends it no
 * rights. Only for a client with a node certificate, which has every right already, does the relay present its own.
 */
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Address, Credential } from '@kvorum/common';
import { CLIENT_PATH, formatAddress } from '@kvorum/common';
import { CLIENT_NAME_HEADER } from '@kvorum/common/internal';
import { connectTls } from '../tls/connect-tls.ts';
import type { Certificates } from '../tls/load-certificates.ts';
import { isNetworkError, reasonOf } from '../tls/tls-errors.ts';
import { lookup } from '../websocket/open-websocket.ts';

/** Names the host of the node certificate that a relay stands in for. */
export const RELAYED_FOR = 'x-kvorum-relayed-for';
const PASSED_ON = ['connection', 'upgrade', 'sec-websocket-key', 'sec-websocket-version', 'sec-websocket-protocol'];

interface RelayOptions {
  readonly target: Address;
  readonly caller: Credential;
  /** Undefined for a plaintext client. */
  readonly certificates: Certificates | undefined;
  /** How long the target may take to answer. */
  readonly timeoutMs: number;
  readonly keepAliveMs: number;
  /** Called if the target does not answer. The callback must refuse the request. */
  readonly onUnreachable: (reason: string) => void;
}

export function relay(request: IncomingMessage, client: Duplex, options: RelayOptions): void {
  const { target, caller, certificates, timeoutMs, keepAliveMs, onUnreachable } = options;
  const secureContext = caller.type === 'node' ? certificates?.nodeContext : certificates?.relayContext;
  const upstream = secureContext
    ? connectTls(target, secureContext, lookup)
    : connect({ ...target, lookup, noDelay: true });
  upstream.setKeepAlive(true, keepAliveMs);
  const timer = setTimeout(() => upstream.destroy(new Error('it does not answer')), timeoutMs).unref();
  let hasAnswered = false;
  let failure = 'it closed the connection';
  upstream.once('data', () => {
    hasAnswered = true;
    clearTimeout(timer);
  });
  upstream.on('error', (error: NodeJS.ErrnoException) => {
    failure = isNetworkError(error) ? (error.code ?? error.message) : reasonOf(error);
  });
  upstream.once('close', () => {
    clearTimeout(timer);
    client.unpipe(upstream);
    if (client.destroyed) return;
    if (hasAnswered) client.end(() => client.destroy());
    else onUnreachable(`cannot relay to ${formatAddress(target)}: ${failure}`);
  });
  // A target that is paused never closes its half.
  client.once('end', () => setTimeout(() => upstream.destroy(), hasAnswered ? timeoutMs : 0).unref());
  client.once('close', () => upstream.destroy());

  const headers = PASSED_ON.map((name) => `${name}: ${String(request.headers[name] ?? '')}`);
  const { authorization, [CLIENT_NAME_HEADER]: name } = request.headers;
  if (name !== undefined) headers.push(`${CLIENT_NAME_HEADER}: ${String(name)}`);
  headers.push(`x-forwarded-for: ${String(request.headers['x-forwarded-for'] ?? request.socket.remoteAddress)}`);
  if (secureContext !== undefined && authorization !== undefined) headers.push(`authorization: ${authorization}`);
  if (caller.type === 'node') headers.push(`${RELAYED_FOR}: ${caller.host ?? 'an unnamed host'}`);
  upstream.write(
    [`GET ${CLIENT_PATH} HTTP/1.1`, `host: ${formatAddress(target)}`, ...headers, '', ''].join('\r\n'),
    'latin1',
  );
  client.pipe(upstream).pipe(client, { end: false });
}
