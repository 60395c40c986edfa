/** Classifies OpenSSL's errors, and words them for an operator. */

/** A TLS handshake with another node failed for a reason that a retry will not fix. */
export class HandshakeFailure extends Error {}

/** Returns the error's message without OpenSSL's error numbers and source locations. */
export function reasonOf({ message }: Error): string {
  return /:SSL routines:[^:]*:([^:\n]+)/.exec(message)?.[1] ?? message;
}

/** The other end answered the ClientHello in plaintext. The reason depends on the version of OpenSSL. */
export function isPlaintextAnswer(error: Error): boolean {
  return /^(?:wrong version number|packet length too long)$/.test(reasonOf(error));
}

/** The other end's certificate does not lead to a trusted CA. */
export function isUntrusted({ code = '' }: NodeJS.ErrnoException): boolean {
  return /SELF_SIGNED_CERT|^UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)|^CERT_SIGNATURE_FAILURE$/.test(code);
}

/** The connection failed, rather than TLS on it. */
export function isNetworkError(error: NodeJS.ErrnoException): boolean {
  return error.code !== 'EPROTO' && (error.syscall !== undefined || /^E(?!RR_)[A-Z_]+$/.test(error.code ?? ''));
}
