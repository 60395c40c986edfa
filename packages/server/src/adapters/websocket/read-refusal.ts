/**
 * Why a server did not make a websocket of a request: its http answer says so in the body.
 */
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { ErrorCode } from '@kvorum/common';

const REASON_LENGTH_MAX = 500;

export interface Refusal {
  readonly reason: string;
  readonly code: ErrorCode | undefined;
}

/** 426: the server speaks no version that was offered (RFC 9110, section 15.5.22). */
function codeOf(status: number | undefined, reason: string): ErrorCode | undefined {
  if (status === 426) return 'unsupported-version';
  // A proxy without a backend answers 503 too.
  return status === 503 && reason.startsWith('this server has its limit') ? 'busy' : undefined;
}

/** Ends the request. What is no reason of one of ours is told by its status. */
export function readRefusal(request: ClientRequest, response: IncomingMessage, done: (refusal: Refusal) => void): void {
  let body = '';
  response.setEncoding('utf8');
  response.on('data', (chunk: string) => {
    body += chunk;
    if (body.length > REASON_LENGTH_MAX) response.destroy();
  });
  response.on('error', () => undefined);
  response.once('close', () => {
    request.destroy();
    const said = body.trim();
    const readable = /^[\x20-\x7e]{1,500}$/.test(said) && !said.startsWith('<');
    const status = response.statusCode ?? 0;
    const other = status >= 502 && status <= 504 ? 'a proxy cannot reach the node' : 'not a Kvorum server';
    const reason = readable ? said : `${other} (http status ${status})`;
    done({ reason, code: readable ? codeOf(response.statusCode, reason) : undefined });
  });
}
