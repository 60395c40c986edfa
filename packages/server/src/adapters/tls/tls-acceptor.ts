/**
 * Tells TLS from plaintext by the first byte of an accepted connection, and runs the TLS handshake.
 *
 * The bytes that were peeked at are put back, and TLS then reads the socket natively, so the data path is that of a
 * plain TLS server. The socket budget closes a connection that takes too long. A client certificate is requested but
 * not required.
 */
import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { createHandshakeServer } from './handshake-server.ts';
import type { Certificates } from './load-certificates.ts';
import { isNetworkError, reasonOf } from './tls-errors.ts';

/** The content type of a TLS handshake record. No HTTP request starts with it. */
const HANDSHAKE_RECORD = 0x16;

interface AcceptorOptions {
  readonly certificates: { readonly current: Certificates };
  readonly onFailure: (remote: string, reason: string) => void;
}

export class TlsAcceptor {
  readonly #options: AcceptorOptions;
  /**
   * The handshakes in flight. A TLS server does not tell which socket a TLS socket wraps, so they are matched by their
   * endpoints.
   */
  readonly #handshakes = new Map<string, (stream: TLSSocket) => void>();
  readonly #servers = new WeakMap<Certificates, Server>();

  constructor(options: AcceptorOptions) {
    this.#options = options;
  }

  /** Calls back with the socket itself if it carries plaintext, or with the TLS socket on top of it. */
  accept(socket: Socket, onReady: (stream: Socket) => void): void {
    const endpoints = endpointsOf(socket);
    const close = (): void => void socket.destroy();
    const finish = (stream: Socket): void => {
      this.#handshakes.delete(endpoints);
      onReady(stream);
    };
    socket.on('error', close).once('end', close);
    socket.once('close', () => {
      if (this.#handshakes.get(endpoints) === finish) this.#handshakes.delete(endpoints);
    });
    socket.once('data', (head: Buffer) => {
      socket.off('end', close).pause().unshift(head);
      if (head[0] === HANDSHAKE_RECORD) {
        this.#handshakes.set(endpoints, finish);
        this.#server().emit('connection', socket);
      } else {
        finish(socket);
        socket.resume();
      }
    });
  }

  /** Returns the TLS server for the current certificates. It never listens, and only runs handshakes. */
  #server(): Server {
    const { current } = this.#options.certificates;
    const known = this.#servers.get(current);
    if (known !== undefined) return known;
    const server = createHandshakeServer(current.options);
    server.on('secureConnection', (stream) => {
      const finish = this.#handshakes.get(endpointsOf(stream));
      if (finish === undefined) stream.destroy();
      else finish(stream);
    });
    server.on('tlsClientError', (error, stream) => {
      if (!isNetworkError(error)) this.#options.onFailure(stream.remoteAddress ?? 'a client', reasonOf(error));
      stream.destroy();
    });
    this.#servers.set(current, server);
    return server;
  }
}

function endpointsOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
