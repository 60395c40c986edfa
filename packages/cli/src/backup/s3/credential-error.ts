/**
 * Turns an error of AWS's credential providers into one with a remedy. Only the code `unavailable` is worth a retry.
 *
 * Invariant: no message quotes a reply of STS or of a credential endpoint, a program's output or a token's path,
 * because a secret may be in it.
 */
import { KvorumError } from '@kvorum/common';
import { fileFault } from '../../process/file-fault.ts';

const TRANSIENT =
  /\b(?:HTTP|status:) (?:5\d\d|429)|Timeout|Throttling|IDPCommunicationError|hang up|ECONN|EPIPE|ETIMEDOUT|UNREACH|ENOTFOUND|EAI_AGAIN/;

interface ProviderFailure extends NodeJS.ErrnoException {
  /** Of the instance metadata service. */
  readonly statusCode?: number;
  /** Of STS. */
  readonly $metadata?: { readonly httpStatusCode?: number };
}

export function credentialError(source: string, error: unknown): KvorumError {
  if (error instanceof KvorumError) return error;
  const cause = causeOf(error as ProviderFailure);
  // If the request for an IMDSv2 token fails, the SDK continues without a token.
  if ((error as ProviderFailure).statusCode === 401)
    return new KvorumError(
      'unavailable',
      `cannot get ${source}: instance metadata gave no session token; a container needs a hop limit of at least 2`,
    );
  return TRANSIENT.test(cause)
    ? new KvorumError('unavailable', `cannot get ${source}: ${cause}; check that their server is reachable`)
    : new KvorumError('forbidden', `cannot get ${source}: ${cause}; check their configuration`);
}

function causeOf(error: ProviderFailure): string {
  const { name, message, code, path, statusCode, $metadata } = error;
  if (path !== undefined) return `cannot read the token file: ${fileFault({ ...error, message: code ?? name })}`;
  if (message.startsWith('Command failed')) return 'the credential_process failed';
  // The SDK words its own errors without secrets. Of any other error, only the code or the name is shown.
  const facts = name.endsWith('ProviderError')
    ? [message.replaceAll(/\s+/g, ' ').replace(/\.$/, ''), code]
    : [code ?? name];
  const status = statusCode ?? $metadata?.httpStatusCode;
  return [...facts, status && `HTTP ${status}`].filter(Boolean).join(', ');
}
