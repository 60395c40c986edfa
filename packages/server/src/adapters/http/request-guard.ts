/**
 * Decides whether an HTTP request or WebSocket handshake may reach a node that has certificates. The guard finds out
 * who is calling; the node decides what that caller may do.
 *
 * A token counts only over TLS, and takes precedence over a client certificate. It is hashed here and goes no further.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import type { Credential, Logger, Metrics } from '@kvorum/common';
import { isValidFor, namesOf } from '../tls/certificate-names.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { readPeerHeaders } from '../websocket/peer-handshake.ts';
import type { Refusal } from './origin-check.ts';
import { RELAYED_FOR } from './relay.ts';

type Action = 'connect' | 'monitor' | 'http' | 'redis';
type Cause = 'plaintext' | 'handshake' | 'certificate' | 'header';

export interface Authenticator {
  authenticate(
    credential: Credential,
    action: Action,
    remote?: string,
  ): { readonly code: string; readonly message: string } | undefined;
}

interface GuardPorts {
  readonly logger: Logger;
  readonly metrics: Metrics;
  /** Undefined while the node is starting. */
  node(): Authenticator | undefined;
}

const STATUS_BY_CODE: Partial<Record<string, Refusal['status']>> = { forbidden: 403, unavailable: 503 };
const HOST_LENGTH_MAX = 253;
const BEARER = /^Bearer +([\w.~+/=-]+)$/i;
const TLS_REQUIRED =
  'this server requires TLS; connect with wss:// or https:// and the CA certificate (--ca-file), or start a node with --security-dir';

export function tokenCredential(token: string): Credential {
  return { type: 'token', hash: createHash('sha256').update(token).digest('hex') };
}

export class RequestGuard {
  readonly tls: NodeTls;
  readonly #ports: GuardPorts;

  constructor(tls: NodeTls, ports: GuardPorts) {
    this.tls = tls;
    this.#ports = ports;
  }

  /** Applies to every request, probes too. */
  checkTransport(request: IncomingMessage): Refusal | undefined {
    if (request.socket instanceof TLSSocket || this.tls.allowsPlaintext) return undefined;
    return this.#refuse(request, 'plaintext', { status: 403, reason: TLS_REQUIRED });
  }

  checkPeer(request: IncomingMessage): Refusal | undefined {
    const host = readPeerHeaders(request.headers)?.address.host ?? 'no address';
    const reason = this.tls.peerRefusal(request.socket, host);
    return reason === undefined ? undefined : this.#refuse(request, 'certificate', { status: 403, reason });
  }

  /** The node logs and counts the refusals that it decides. */
  admit(request: IncomingMessage, action: Action): Credential | Refusal {
    const credential = this.#credentialOf(request);
    if ('status' in credential) return credential;
    const node = this.#ports.node();
    if (node === undefined) return { status: 503, reason: 'this node is just starting' };
    const refusal = node.authenticate(credential, action, request.socket.remoteAddress);
    if (refusal === undefined) return credential;
    return { status: STATUS_BY_CODE[refusal.code] ?? 401, reason: refusal.message };
  }

  onHandshakeFailure(remote: string, reason: string): void {
    this.#report(remote, 'handshake', `TLS handshake failed: ${reason}`);
  }

  #credentialOf(request: IncomingMessage): Credential | Refusal {
    if (!(request.socket instanceof TLSSocket)) return { type: 'anonymous' };
    const { authorization } = request.headersDistinct;
    if (authorization !== undefined) {
      const token = BEARER.exec(authorization.join())?.[1];
      if (token !== undefined) return tokenCredential(token);
      const reason = 'the Authorization header is malformed; send one header "Authorization: Bearer TOKEN"';
      return this.#refuse(request, 'header', { status: 401, reason });
    }
    const presented = this.tls.presentedOn(request.socket);
    switch (presented.type) {
      case 'none':
        return { type: 'anonymous' };
      case 'node': {
        const [name] = namesOf(presented.certificate);
        const relayedFor = request.headersDistinct[RELAYED_FOR]?.join().slice(0, HOST_LENGTH_MAX);
        // The certificate is the relay's, so the client must not join under its names.
        if (relayedFor !== undefined)
          return { type: 'node', host: `${relayedFor}, relayed by ${name ?? 'a node'}`, mayClaim: () => false };
        return { type: 'node', host: name, mayClaim: (host) => isValidFor(presented.certificate, host) };
      }
      case 'rejected':
        return this.#refuse(request, 'certificate', { status: 401, reason: presented.reason });
    }
  }

  #refuse({ socket }: IncomingMessage, cause: Cause, refusal: Refusal): Refusal {
    this.#report(socket.remoteAddress ?? 'a client', cause, refusal.reason);
    return refusal;
  }

  #report(remote: string, cause: Cause, reason: string): void {
    this.#ports.metrics.counter('tls_refusals_total', { cause }).add(1);
    this.#ports.logger.warn(`refused a connection from ${remote}: ${reason}`, {
      event: `tls.refused-${cause}`,
      remote,
    });
  }
}
