/**
 * Reads a node's certificate, key and CA bundle, and rejects whatever its peers would reject later. Every error names
 * the file.
 */
import type { KeyObject } from 'node:crypto';
import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import type { SecureContext, SecureContextOptions } from 'node:tls';
import { createSecureContext } from 'node:tls';
import { warningTimeMs } from '../../core/node/access/expiry-warning.ts';
import { describeNames, hasPeerName, isClusterAuthority, isValidFor } from './certificate-names.ts';
import { readSecurityFile, UnusableSecurityFile } from './security-file.ts';
import { reasonOf } from './tls-errors.ts';
import { verifyChain } from './verify-chain.ts';

export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  readonly peerNames?: readonly string[] | undefined;
}

export interface Certificates {
  readonly certificate: X509Certificate;
  readonly authorities: readonly X509Certificate[];
  readonly options: SecureContextOptions;
  /** The context for dialling as a node. */
  readonly nodeContext: SecureContext;
  /** The context for dialling on behalf of a client. It has no certificate. */
  readonly relayContext: SecureContext;
  /** `ca` is the earliest expiry among the issuers of the node's certificate. */
  readonly expiresAtMs: { readonly node: number; readonly ca: number };
  /** When the warnings of each expiry begin. */
  readonly warnsFromMs: { readonly node: number; readonly ca: number };
}

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]*(?:-----END CERTIFICATE-----)?/g;
const PURPOSES = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' };
/** Without resumption and renegotiation, each connection has one identity, verified against the current CA bundle. */
const PROTOCOL: SecureContextOptions = {
  minVersion: 'TLSv1.2',
  secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION,
};

/** `host` is the one that the node advertises. Rejects with `UnusableSecurityFile`. */
export async function loadCertificates(files: CertificateFiles, host: string): Promise<Certificates> {
  const { certFile, keyFile, caFile } = files;
  const chain = readCertificates(certFile, 'certificate');
  const authorities = readCertificates(caFile, 'CA bundle');
  const key = readKey(keyFile);
  const [certificate] = chain;
  if (!certificate.checkPrivateKey(key)) {
    throw new UnusableSecurityFile(
      `the key ${keyFile} does not match the certificate ${certFile}; use the key that the certificate was issued for, ` +
        "and put the node's certificate first in its file",
    );
  }
  const flaw = flawOf(certificate, host, files.peerNames);
  if (flaw !== undefined) throw new UnusableSecurityFile(`the certificate ${certFile} ${flaw}`);

  // Every CA in the bundle is trusted, even an intermediate without its root.
  const trust = { ...PROTOCOL, ca: authorities.map(String), allowPartialTrustChain: true };
  const options = { ...trust, cert: chain.join(''), key: key.export({ type: 'pkcs8', format: 'pem' }) };
  const issuers = await verifyChain(options).catch((error: unknown) => {
    throw new UnusableSecurityFile(
      `the certificate ${certFile} cannot be verified with the CA bundle ${caFile}: ${reasonOf(error as Error)}; ` +
        'the bundle must hold a valid CA of its chain, and the CAs below that one must follow the certificate in its file',
    );
  });
  if (files.peerNames === undefined) refuseSharedAuthority(authorities, caFile, host);
  const node = expiryOf(certificate.validFrom, certificate.validTo);
  const [ca = node] = issuers
    .map((issuer) => expiryOf(issuer.valid_from, issuer.valid_to))
    .sort((a, b) => a.atMs - b.atMs);
  return {
    certificate,
    authorities,
    options,
    nodeContext: createSecureContext(options),
    relayContext: createSecureContext(trust),
    expiresAtMs: { node: node.atMs, ca: ca.atMs },
    warnsFromMs: { node: node.warnsFromMs, ca: ca.warnsFromMs },
  };
}

/** Without peer names, every client certificate that any CA of the bundle has issued has the rights of a node. */
function refuseSharedAuthority(authorities: readonly X509Certificate[], caFile: string, host: string): void {
  const index = authorities.findIndex((authority) => !isClusterAuthority(authority));
  if (index < 0) return;
  throw new UnusableSecurityFile(
    `entry ${index + 1} of the CA bundle ${caFile} is not from "kvorum security init", and every client certificate ` +
      `of that CA would have all rights; start the server with --tls-peer-names and the names of all nodes, such as ${host}`,
  );
}

function expiryOf(validFrom: string, validTo: string): { atMs: number; warnsFromMs: number } {
  const atMs = Date.parse(validTo);
  return { atMs, warnsFromMs: warningTimeMs(Date.parse(validFrom), atMs) };
}

function flawOf(certificate: X509Certificate, host: string, peerNames?: readonly string[]): string | undefined {
  const from = new Date(certificate.validFrom);
  const to = new Date(certificate.validTo);
  if (Date.now() > to.getTime()) return `expired at ${to.toISOString()}; renew it`;
  if (Date.now() < from.getTime()) return `is not valid before ${from.toISOString()}; check this machine's clock`;
  // These are the extended key usages. A certificate without any may serve every purpose.
  const usages = certificate.keyUsage as readonly string[] | undefined;
  const missing = Object.entries(PURPOSES).find(([, oid]) => usages?.includes(oid) === false)?.[0];
  if (missing !== undefined)
    return `lacks the extended key usage ${missing}; issue one with both serverAuth and clientAuth`;
  if (!isValidFor(certificate, host)) {
    return (
      `is valid for ${describeNames(certificate)}, but this node advertises ${host}; ` +
      `pass a name of the certificate to --advertise, or issue a certificate for ${host}`
    );
  }
  if (hasPeerName(certificate, peerNames)) return undefined;
  return `is valid for ${describeNames(certificate)}, which --tls-peer-names does not list; add this node's name`;
}

function readCertificates(file: string, role: string): [X509Certificate, ...X509Certificate[]] {
  const [first, ...rest] = (readSecurityFile(file, role).match(PEM_CERTIFICATE) ?? []).map((pem, index) => {
    try {
      return new X509Certificate(pem);
    } catch {
      throw new UnusableSecurityFile(`entry ${index + 1} of the ${role} ${file} is corrupt; copy the file again`);
    }
  });
  if (first !== undefined) return [first, ...rest];
  throw new UnusableSecurityFile(`the ${role} ${file} holds no certificate in PEM format ("BEGIN CERTIFICATE")`);
}

function readKey(file: string): KeyObject {
  const pem = readSecurityFile(file, 'key');
  if (/^(?:-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(pem))
    throw new UnusableSecurityFile(`the key ${file} is encrypted; remove its passphrase with "openssl pkey"`);
  try {
    return createPrivateKey(pem);
  } catch {
    throw new UnusableSecurityFile(`the key ${file} holds no private key in PEM format ("BEGIN PRIVATE KEY")`);
  }
}
