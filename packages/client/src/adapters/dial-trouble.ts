/** Turns a failure to reach a server into a readable explanation. */
import { statfsSync } from 'node:fs';
import { constants } from 'node:os';
import { CLIENT_SUBPROTOCOL, KvorumError } from '@kvorum/common';
import type { Symptom } from '@kvorum/common/internal';
import { ACCESS_DENIED, describeOldServer, hasPhrase, inTermsOfOptions, restrictionOf } from '@kvorum/common/internal';

export interface DialTrouble {
  readonly reason: string;
  /** Whether the other end refused the connection explicitly, so that an immediate retry is unlikely to succeed. */
  readonly refused: boolean;
  /** True if the other end is a Kvorum server with an incompatible protocol version, so that retries cannot succeed. */
  readonly otherVersion?: true;
  /** The server refused the credentials, or their absence. */
  readonly isDenied?: true;
  /** Only one side speaks TLS, or the server's certificate is not acceptable. */
  readonly isTlsFailure?: true;
  /** True if the server was asked to relay the connection, and cannot reach the target node. */
  readonly targetIsDown?: true;
  /** The error for the caller, if no attempt can succeed. @internal */
  readonly failure?: KvorumError;
  /** @internal */
  readonly symptom?: Symptom | undefined;
}

/** Matches the errors that ws reports when the other end does not complete a valid WebSocket handshake. */
const foreignHandshake = /^(?:Parse Error|Invalid Upgrade header|Invalid Sec-WebSocket|Server sent|Unexpected server)/;

export const TIMED_OUT: DialTrouble = { reason: 'timed out', refused: false, symptom: 'no-server' };

const NO_UPGRADE =
  'a proxy dropped the WebSocket upgrade; configure it to use HTTP/1.1 and to forward the Upgrade and Connection headers';

/** The server of a directory cannot be reached. The message is the reason. @internal */
export class SocketRefused extends Error {}

export function explainDialError(error: Error, localPort: number | undefined): DialTrouble {
  if (error instanceof SocketRefused) return { reason: error.message, refused: true };
  // For a name with several addresses, Node.js reports one error for each, and no message of its own.
  if (error instanceof AggregateError) {
    const troubles = (error.errors as Error[]).map((each) => explainDialError(each, localPort));
    const reasons = new Set(troubles.map(({ reason }) => reason));
    const symptom = troubles.find((each) => each.symptom)?.symptom;
    return { reason: [...reasons].join(', '), refused: troubles.some(({ refused }) => refused), symptom };
  }
  const code = 'code' in error && typeof error.code === 'string' ? error.code : '';
  switch (code) {
    case 'ECONNREFUSED':
      return { reason: 'connection refused', refused: true, symptom: 'no-server' };
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return { reason: 'host name not found', refused: true };
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return { reason: 'host unreachable', refused: true };
    case 'ETIMEDOUT':
      return TIMED_OUT;
    case 'ECONNRESET':
      return { reason: 'connection reset; is this a Kvorum server?', refused: false };
    case 'EADDRINUSE':
    case 'EADDRNOTAVAIL':
      if (localPort === undefined) break;
      return {
        reason: `the local port ${localPort} is in use; choose another one or none`,
        refused: true,
        symptom: 'local-port',
      };
    case 'EACCES':
      if (localPort === undefined) break;
      return {
        reason: `the local port ${localPort} is reserved for privileged programs`,
        refused: true,
        symptom: 'local-port',
      };
  }
  const restriction = restrictionOf(error, constants.errno, statfsSync);
  if (restriction !== undefined) {
    const reason = `${restriction.cause}; ${restriction.remedy}`;
    return {
      reason,
      refused: true,
      ...(code === ACCESS_DENIED && { failure: new KvorumError('unavailable', reason) }),
    };
  }
  if (error.message === 'Server sent an invalid subprotocol') {
    return explainOtherVersion('');
  }
  if (code.startsWith('HPE_') || foreignHandshake.test(error.message)) {
    return { reason: 'not a Kvorum server', refused: true };
  }
  return { reason: error.message, refused: false };
}

/** Translates the HTTP answer to a handshake. Servers of every release give their reason only as text, in `body`. */
export function explainStatus(status: number, body: string, isBusy = false): DialTrouble {
  if (hasPhrase(body, 'no-upgrade')) return { reason: NO_UPGRADE, refused: true };
  const said = /^[\x20-\x7e]{1,300}$/.test(body) ? body : '';
  if (status === 502 && hasPhrase(said, 'cannot-relay')) return { reason: said, refused: true, targetIsDown: true };
  // A server refuses with a sentence in plain text, and only with these statuses.
  if (/^(?:$|<|\{)/.test(body) || ![400, 401, 403, 404, 421, 426, 503].includes(status))
    return explainProxy(status, body);
  const requiresTls = status >= 400 && status < 500 && hasPhrase(said, 'needs-tls');
  if (status === 401 || status === 403 || requiresTls) {
    return { reason: `access denied${said && `: ${inTermsOfOptions(said)}`}`, refused: true, isDenied: true };
  }
  if (status === 426) return explainOtherVersion(said);
  if (status === 421) return { reason: `the server rejected the host name${said && `: ${said}`}`, refused: true };
  const symptom = isBusy ? 'connection-limit' : undefined;
  if (status === 503)
    return { reason: `the server is not accepting connections${said && `: ${said}`}`, refused: false, symptom };
  return { reason: `not a Kvorum server (HTTP status ${status})`, refused: true };
}

/**
 * Explains a response that no Kvorum server sends, such as a proxy's. The title of an HTML page often names the cause.
 */
function explainProxy(status: number, body: string): DialTrouble {
  const title = /<(?:title|h1)>(?:\d{3} )?([\w .,'-]{1,100})</i.exec(body)?.[1];
  const answered = `answered with HTTP status ${status}${title === undefined ? '' : ` (${title})`}`;
  if (status >= 502 && status <= 504)
    return { reason: `a proxy ${answered}; check that it can reach a running node`, refused: false };
  if (status === 401 || status === 403 || status === 407)
    return { reason: `a proxy or web server ${answered}; check its access rules`, refused: true, isDenied: true };
  return {
    reason: `a proxy or web server ${answered}; check the address, whether it needs TLS, and that it forwards WebSockets`,
    refused: status < 500 && status !== 408 && status !== 429,
  };
}

/** Explains a refused protocol version, from the server's text. */
function explainOtherVersion(said: string): DialTrouble {
  const reason = describeOldServer(said) ?? `the server does not support ${CLIENT_SUBPROTOCOL}${said && `: ${said}`}`;
  return { reason, refused: true, otherVersion: true };
}

/** Why an open connection ended, from the close frame of the other side. */
export function explainClose(code: number, reason: string): string {
  if (reason !== '') return reason;
  if (code === 1001) return 'the server is shutting down';
  if (code === 1006) return 'connection lost';
  return `the server closed the connection (${code})`;
}
