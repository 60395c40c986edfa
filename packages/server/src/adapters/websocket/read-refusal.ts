/**
 * Why a server refused a WebSocket handshake of this node.
 */
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { ErrorCode } from '@kvorum/common';
import { describeOldServer, readHandshakeRefusal } from '@kvorum/common/internal';

export interface Refusal {
  readonly reason: string;
  readonly code: ErrorCode | undefined;
}

/** Reads the refusal, and ends the request. A response that is not from a Kvorum server is described by its status. */
export function readRefusal(request: ClientRequest, response: IncomingMessage, done: (refusal: Refusal) => void): void {
  readHandshakeRefusal(response, (status, body, isBusy) => {
    request.destroy();
    const code = status === 426 ? 'unsupported-version' : isBusy ? 'busy' : undefined;
    if (/^(?!<)[\x20-\x7e]{1,500}$/.test(body)) return done({ reason: describeOldServer(body) ?? body, code });
    const other = status >= 502 && status <= 504 ? 'a proxy cannot reach the node' : 'not a Kvorum server';
    done({ reason: `${other} (http status ${status})`, code: undefined });
  });
}
