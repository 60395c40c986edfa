/**
 * Creates a TLS server that never listens and only runs handshakes. It requests a client certificate, but does not
 * require one.
 */
import type { SecureContextOptions, Server } from 'node:tls';
import { createServer } from 'node:tls';

interface ServerInternals {
  readonly _sharedCreds?: { readonly context?: { setAllowPartialTrustChain?(): void } };
}

export function createHandshakeServer(options: SecureContextOptions): Server {
  const server = createServer({ ...options, requestCert: true, rejectUnauthorized: false });
  // `createServer` drops this option, and takes no ready-made context. Without the call, only chains up to a root are
  // accepted.
  if (options.allowPartialTrustChain === true)
    (server as ServerInternals)._sharedCreds?.context?.setAllowPartialTrustChain?.();
  return server;
}
