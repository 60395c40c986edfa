/**
 * Opens a TLS connection to another node, and verifies that its certificate is valid for the host that was dialled.
 */
import { X509Certificate } from 'node:crypto';
import type { LookupFunction } from 'node:net';
import { isIP } from 'node:net';
import type { SecureContext, TLSSocket } from 'node:tls';
import { connect } from 'node:tls';
import type { Address } from '@kvorum/common';
import { describeNames, isValidFor, namesOf } from './certificate-names.ts';

export interface TlsTarget extends Address {
  /** The name that resolved to `host`. A certificate for that name, or for a name under it, is accepted too. */
  readonly seedName?: string;
}

/** Nothing that is written to the socket leaves before the certificate is verified. */
export function connectTls(target: TlsTarget, secureContext: SecureContext, lookup: LookupFunction): TLSSocket {
  const { host, port, seedName } = target;
  return connect({
    host,
    port,
    lookup,
    secureContext,
    // SNI carries names only (RFC 6066, section 3).
    ...(isIP(host) === 0 && { servername: host }),
    // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn it off.
    rejectUnauthorized: true,
    checkServerIdentity: (_name, { raw }) => {
      const certificate = new X509Certificate(raw);
      if (isValidFor(certificate, host)) return undefined;
      if (seedName !== undefined && isValidUnder(certificate, seedName)) return undefined;
      return new Error(`its certificate is valid for ${describeNames(certificate)}, not for ${seedName ?? host}`);
    },
  }).setNoDelay(true);
}

function isValidUnder(certificate: X509Certificate, name: string): boolean {
  const suffix = `.${name.toLowerCase().replace(/\.$/, '')}`;
  return isValidFor(certificate, name) || namesOf(certificate).some((each) => each.endsWith(suffix));
}
