/**
 * Loads the files that the security flags name. The server does this first, so that it never starts half-secured.
 */
import type { Logger, Metrics } from '@kvorum/common';
import { CertificateStore } from '../adapters/tls/certificate-store.ts';
import { NodeTls } from '../adapters/tls/node-tls.ts';
import { readAdminHash } from '../adapters/tls/security-file.ts';
import type { SecurityFlags } from '../config/flags.ts';

export interface NodeSecurity {
  readonly mode: 'transitional' | 'secured';
  readonly initialAdminHash: string | undefined;
  readonly certificates: CertificateStore;
  readonly tls: NodeTls;
}

/** `host` is the one that the node advertises. Rejects with `UnusableSecurityFile`. */
export async function loadSecurity(
  flags: SecurityFlags,
  host: string,
  ports: { readonly logger: Logger; readonly metrics: Metrics },
): Promise<NodeSecurity> {
  const certificates = await CertificateStore.open(flags, host, ports);
  certificates.watch();
  return {
    mode: flags.isTransitional ? 'transitional' : 'secured',
    initialAdminHash: flags.adminHashFile === undefined ? undefined : readAdminHash(flags.adminHashFile),
    certificates,
    tls: new NodeTls(certificates, flags.isTransitional),
  };
}
