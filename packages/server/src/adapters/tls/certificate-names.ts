/**
 * The names in a certificate. Only subject alternative names count as hosts, never the common name (RFC 9525).
 */
import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';

/** OpenSSL reads a leading dot as "any subdomain", and throws at a NUL. */
const HOST_NAME = /^[\w-][\w.-]*$/;
/** The subject of the CAs that `createAuthority` of @kvorum/security makes. */
const CLUSTER_AUTHORITY = /^CN=Kvorum CA [\da-f]{8}$/;

export function isValidFor(certificate: X509Certificate, host: string): boolean {
  if (isIP(host) !== 0) return certificate.checkIP(host.replace(/%.*/, '')) !== undefined;
  if (!HOST_NAME.test(host)) return false;
  return certificate.checkHost(host.replace(/\.$/, ''), { subject: 'never', partialWildcards: false }) !== undefined;
}

/** Host names in lower case, and IP addresses. */
export function namesOf({ subjectAltName = '' }: X509Certificate): string[] {
  // Node.js escapes the commas within a name.
  return subjectAltName
    .split(', ')
    .flatMap((entry) => /^(?:DNS|IP Address):([\w.:*-]+)$/.exec(entry)?.[1]?.toLowerCase() ?? []);
}

export function describeNames(certificate: X509Certificate): string {
  return namesOf(certificate).join(', ') || 'no host (it has no subject alternative name)';
}

/** Whether `kvorum security` created the CA. Such a CA signs only the certificates of nodes. */
export function isClusterAuthority({ subject }: X509Certificate): boolean {
  return CLUSTER_AUTHORITY.test(subject);
}

/**
 * Whether `--tls-peer-names` admits the certificate. In a peer name, a leading `*` stands for one label. The names may
 * be absent only if every trusted CA is a cluster's own.
 */
export function hasPeerName(certificate: X509Certificate, peerNames: readonly string[] | undefined): boolean {
  if (peerNames === undefined) return true;
  const patterns = namesOf(certificate).map((name) => (isIP(name) === 0 ? name.replace(/^[^.]+/, '*') : name));
  return peerNames.some((name) => isValidFor(certificate, name) || patterns.includes(name.toLowerCase()));
}
