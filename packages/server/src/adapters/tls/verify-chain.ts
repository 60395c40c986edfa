/**
 * Verifies a node's certificate as its peers will: by a mutual TLS handshake with itself, in memory.
 */
import { Duplex } from 'node:stream';
import type { DetailedPeerCertificate, SecureContextOptions, TLSSocket } from 'node:tls';
import { connect } from 'node:tls';
import { createHandshakeServer } from './handshake-server.ts';

/** Resolves to the certificates that vouch for the node's, up to the trusted CA. Rejects with OpenSSL's reason. */
export async function verifyChain(options: SecureContextOptions): Promise<DetailedPeerCertificate[]> {
  const [near, far] = streamPair();
  const server = createHandshakeServer(options);
  const client = connect({ ...options, socket: near, rejectUnauthorized: true, checkServerIdentity: () => undefined });
  try {
    const accepted = await new Promise<TLSSocket>((resolve, reject) => {
      client.on('error', reject);
      server.on('tlsClientError', reject).on('secureConnection', resolve).emit('connection', far);
    });
    if (!accepted.authorized) throw new Error(`as a client certificate: ${String(accepted.authorizationError)}`);
    return issuersOf(client.getPeerCertificate(true));
  } finally {
    // OpenSSL is still inside the handshake's last read.
    setImmediate(() => [near, far].forEach((stream) => stream.destroy()));
  }
}

function issuersOf(certificate: DetailedPeerCertificate): DetailedPeerCertificate[] {
  const issuer = certificate.issuerCertificate as DetailedPeerCertificate | undefined;
  // A root is its own issuer.
  return issuer === undefined || issuer === certificate ? [] : [issuer, ...issuersOf(issuer)];
}

function streamPair(): [Duplex, Duplex] {
  const endFacing = (other: () => Duplex): Duplex =>
    new Duplex({
      read: () => undefined,
      write: (chunk, _encoding, done) => {
        other().push(chunk);
        done();
      },
    });
  const pair: [Duplex, Duplex] = [endFacing(() => pair[1]), endFacing(() => pair[0])];
  return pair;
}
