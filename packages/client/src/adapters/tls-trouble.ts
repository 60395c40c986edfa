/**
 * Why a TLS handshake failed, with the remedy.
 */
import { clientAdvice } from '@kvorum/common/internal';
import type { DialTrouble } from './dial-trouble.ts';

const NO_TLS =
  'the server does not speak TLS; start it with --security-dir, or connect without kvorums://, wss://, a CA and a token (KVORUM_CA_FILE, KVORUM_TOKEN_FILE)';
const UNTRUSTED = `the server's certificate is not signed by a trusted CA; ${clientAdvice.trustCa.options}`;

/** The explanations, by the error codes of Node.js and OpenSSL. */
const reasons: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "the server's certificate or its CA has expired; renew it, or correct this machine's clock",
  CERT_NOT_YET_VALID: "the server's certificate or its CA is not valid yet; compare the clocks of the two machines",
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  CERT_UNTRUSTED: UNTRUSTED,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  INVALID_CA: UNTRUSTED,
  INVALID_PURPOSE: "the server's certificate is not a server certificate: it lacks the extended key usage serverAuth",
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
};

/** What OpenSSL says when it reads plaintext as a TLS record. */
const plaintextAnswer = /wrong version number|packet length too long|record layer failure/;

interface TlsError extends Error {
  readonly code?: string;
  readonly host?: string;
  readonly cert?: { readonly subjectaltname?: string };
}

/** Undefined for an error that is not about TLS. */
export function explainTlsError(error: TlsError): DialTrouble | undefined {
  const reason = reasonOf(error);
  return reason === undefined ? undefined : { reason, refused: true, isTlsFailure: true };
}

function reasonOf({ code = '', message, host, cert }: TlsError): string | undefined {
  if (plaintextAnswer.test(message)) return NO_TLS;
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    const names = cert?.subjectaltname?.replaceAll(/DNS:|IP Address:/g, '').slice(0, 200) ?? 'no host';
    return `the server's certificate is valid for ${names}, not for ${host}; connect by one of its names, or issue a certificate for this one`;
  }
  const alert = /\balert ([a-z ]+)/.exec(message)?.[1];
  return alert === undefined ? reasons[code] : `the server refused the TLS handshake: ${alert}`;
}
