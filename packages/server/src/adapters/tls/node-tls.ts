/**
 * A node's TLS policy: how it dials, which certificates identify a node, and whether it still tolerates plaintext.
 *
 * Invariant: once plaintext is forbidden it stays forbidden.
 */
import { X509Certificate } from 'node:crypto';
import type { LookupFunction, Socket } from 'node:net';
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { PeerCertificate } from 'node:tls';
import { TLSSocket } from 'node:tls';
import type { Credential } from '@kvorum/common';
import { describeNames, hasPeerName, isValidFor } from './certificate-names.ts';
import type { CertificateStore } from './certificate-store.ts';
import type { TlsTarget } from './connect-tls.ts';
import { connectTls } from './connect-tls.ts';
import { HandshakeFailure, isNetworkError, isPlaintextAnswer, isUntrusted, reasonOf } from './tls-errors.ts';

/** The certificate that the other end of a connection presented. */
export type Presented =
  | { readonly type: 'none' }
  | { readonly type: 'rejected'; readonly reason: string }
  | { readonly type: 'node'; readonly certificate: X509Certificate };

interface Attempt {
  readonly lookup: LookupFunction;
  readonly onOpen: (stream: Socket) => void;
  readonly onError: (error: Error) => void;
}

export class NodeTls {
  readonly certificates: Pick<CertificateStore, 'current' | 'files'>;
  #allowsPlaintext: boolean;

  constructor(certificates: Pick<CertificateStore, 'current' | 'files'>, allowsPlaintext: boolean) {
    this.certificates = certificates;
    this.#allowsPlaintext = allowsPlaintext;
  }

  get allowsPlaintext(): boolean {
    return this.#allowsPlaintext;
  }

  forbidPlaintext(): void {
    this.#allowsPlaintext = false;
  }

  /**
   * Dials with the node's certificate if `actor` is a node, and otherwise with none. Falls back to plaintext only if
   * that is allowed and the other end speaks no TLS, never after a certificate error or for a token. Returns a function
   * that aborts the attempt.
   */
  dial(address: TlsTarget, { lookup, onOpen, onError }: Attempt, actor: Credential['type'] = 'node'): () => void {
    const { nodeContext, relayContext } = this.certificates.current;
    const socket = connectTls(address, actor === 'node' ? nodeContext : relayContext, lookup);
    const onFailure = (error: Error): void => {
      if (isNetworkError(error)) onError(error);
      else if (isUntrusted(error)) onError(this.#untrusted());
      else if (!isPlaintextAnswer(error)) onError(new HandshakeFailure(`TLS handshake failed: ${reasonOf(error)}`));
      else if (this.#allowsPlaintext && actor !== 'token') onOpen(connect({ ...address, lookup }));
      else onError(new HandshakeFailure('it does not speak TLS; start it with --security-dir'));
    };
    socket.once('error', onFailure).on('error', () => undefined);
    socket.once('secureConnect', () => onOpen(socket.off('error', onFailure)));
    return () => void socket.destroy();
  }

  #untrusted(): HandshakeFailure {
    return new HandshakeFailure(
      `TLS handshake failed: its certificate is not signed by a CA in ${this.certificates.files.caFile}; ` +
        'give both nodes certificates of one CA ("kvorum security issue")',
    );
  }

  presentedOn(stream: Duplex): Presented {
    if (!(stream instanceof TLSSocket)) return { type: 'none' };
    const raw = (stream.getPeerCertificate() as Partial<PeerCertificate> | null)?.raw;
    if (raw === undefined) return { type: 'none' };
    if (!stream.authorized) {
      const reason = `the certificate is not a valid one of this cluster's CA (${String(stream.authorizationError)})`;
      return { type: 'rejected', reason };
    }
    const certificate = new X509Certificate(raw);
    if (hasPeerName(certificate, this.certificates.files.peerNames)) return { type: 'node', certificate };
    const reason = `the certificate is valid for ${describeNames(certificate)}, which --tls-peer-names does not list`;
    return { type: 'rejected', reason };
  }

  /** Why the other end may not act as a peer that advertises `host`; undefined if it may. */
  peerRefusal(stream: Duplex, host: string): string | undefined {
    if (!(stream instanceof TLSSocket)) return this.#allowsPlaintext ? undefined : 'peers must use TLS';
    const presented = this.presentedOn(stream);
    if (presented.type === 'none') return 'a peer must present a node certificate';
    if (presented.type === 'rejected') return presented.reason;
    if (isValidFor(presented.certificate, host)) return undefined;
    return `the certificate is valid for ${describeNames(presented.certificate)}, but the peer advertises ${host}`;
  }
}
