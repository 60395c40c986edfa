/**
 * Creates CAs and issues certificates, in memory. Keys are ECDSA P-256 from Node's WebCrypto; @peculiar/x509 encodes
 * the rest.
 */
// @peculiar/x509 needs this polyfill before it loads.
import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';

/** A certificate and its private key, both in PEM. */
export interface Identity {
  readonly cert: string;
  readonly key: string;
}

export interface Validity {
  /** Default: an hour ago, for machines whose clocks are behind. */
  readonly notBefore?: Date;
  /** Default: in 10 years for a CA, and in 365 days for a node. */
  readonly notAfter?: Date;
}

export interface AuthorityOptions extends Validity {
  /** Makes the new CA an intermediate of this one. */
  readonly issuer?: Identity;
}

export interface CertificateOptions extends Validity {
  /** The host names and IP addresses that the certificate is valid for. The first one is also its subject. */
  readonly names: readonly string[];
  /** Default: both, because a node accepts and opens connections. */
  readonly usages?: readonly ('serverAuth' | 'clientAuth')[];
}

export const NODE_DAYS = 365;
const AUTHORITY_DAYS = 3650;
const CLOCK_SKEW_MS = 3_600_000;
const COMMON_NAME_LENGTH_MAX = 64;
const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

export const inDays = (days: number): Date => new Date(Date.now() + days * 24 * 3_600_000);

export function createAuthority({ issuer, ...validity }: AuthorityOptions = {}): Promise<Identity> {
  // Verifiers look up an issuer by name, so the CAs in a bundle must have different names. By the form of
  // this name, a server recognizes a CA that signs only nodes.
  const name = `Kvorum CA ${randomBytes(4).toString('hex')}`;
  return sign(issuer, name, { notAfter: inDays(AUTHORITY_DAYS), ...validity }, [
    new x509.BasicConstraintsExtension(true, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
  ]);
}

export function issueCertificate(
  authority: Identity,
  { names, usages = ['serverAuth', 'clientAuth'], ...validity }: CertificateOptions,
): Promise<Identity> {
  const [subject] = names;
  if (subject === undefined) throw new RangeError('a certificate needs at least one name');
  return sign(authority, subject.slice(0, COMMON_NAME_LENGTH_MAX), { notAfter: inDays(NODE_DAYS), ...validity }, [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
    new x509.SubjectAlternativeNameExtension(names.map(generalName)),
  ]);
}

function generalName(name: string): x509.JsonGeneralName {
  if (isIP(name) === 0) return { type: 'dns', value: name };
  // The library misreads the dotted part of ::ffff:10.0.0.1, which a URL rewrites in hexadecimal.
  return { type: 'ip', value: isIP(name) === 4 ? name : new URL(`http://[${name}]`).hostname.slice(1, -1) };
}

/** The host names and IP addresses that a certificate is valid for. */
export function namesOf(cert: string): string[] {
  const extension = new x509.X509Certificate(cert).getExtension(x509.SubjectAlternativeNameExtension);
  return extension?.names.items.map(({ value }) => value) ?? [];
}

/** Generates a key and certifies it. Without an issuer, the certificate is self-signed. */
async function sign(
  issuer: Identity | undefined,
  commonName: string,
  { notBefore = new Date(Date.now() - CLOCK_SKEW_MS), notAfter }: Validity & { readonly notAfter: Date },
  extensions: readonly x509.Extension[],
): Promise<Identity> {
  const { publicKey, privateKey } = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
  const subject = new x509.Name([{ CN: [commonName] }]);
  const parent = issuer && new x509.X509Certificate(issuer.cert);
  const certificate = await x509.X509CertificateGenerator.create({
    subject,
    issuer: parent?.subjectName ?? subject,
    notBefore,
    notAfter,
    publicKey,
    signingKey: issuer === undefined ? privateKey : await importKey(issuer.key),
    signingAlgorithm: ALGORITHM,
    extensions: [
      ...extensions,
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(parent?.publicKey ?? publicKey),
    ],
  });
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { cert: `${certificate.toString('pem')}\n`, key };
}

function importKey(pem: string): Promise<webcrypto.CryptoKey> {
  const der = createPrivateKey(pem).export({ type: 'pkcs8', format: 'der' });
  return webcrypto.subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']);
}
