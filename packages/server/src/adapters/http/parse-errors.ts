/**
 * Answers the requests that Node.js cannot parse, with the cause and the remedy.
 *
 * State: the latest response of each connection. Invariant: the answer says that nothing was applied, so it never takes
 * the place of the response to an earlier, complete request.
 */
import type { ServerResponse } from 'node:http';
import { maxHeaderSize, STATUS_CODES } from 'node:http';
import type { Duplex } from 'node:stream';
import type { ErrorReason } from '@kvorum/common';

interface ParseError extends Error {
  readonly code?: string;
  readonly reason?: string;
  readonly rawPacket?: Buffer;
}

type Explanation = readonly [status: number, code: string, error: string, reason?: ErrorReason];

/**
 * How long further input is discarded. Closing a connection that is still sending resets it, and the client may lose
 * the answer.
 */
const LINGER_MS = 2000;
const TIMEOUT = 'ERR_HTTP_REQUEST_TIMEOUT';
const TLS_HANDSHAKE = 0x16;
const ENCODE = 'percent-encode spaces, control characters and non-ASCII characters in the path and the query';

export class ParseErrors {
  readonly #latest = new WeakMap<Duplex, ServerResponse>();
  /** A parser that has failed reports its error again for all further input. */
  readonly #failed = new WeakSet<Duplex>();

  onRequest(response: ServerResponse): void {
    const { socket } = response.req;
    this.#latest.set(socket, response);
    // An idle connection must not keep its last request in memory.
    response.on('finish', () => this.#latest.get(socket) === response && this.#latest.delete(socket));
  }

  /** The listener of the server's `clientError` event. */
  onError(error: ParseError, socket: Duplex): void {
    const isMalformed = error.code?.startsWith('HPE_') === true;
    if (this.#failed.has(socket)) {
      if (!isMalformed || socket.readableEnded) socket.destroy();
      return;
    }
    this.#failed.add(socket);
    const response = this.#latest.get(socket);
    const isNext =
      response === undefined || (!response.req.complete && !response.headersSent && response.socket !== null);
    if (isMalformed && isNext) return answerAndLinger(socket, error);
    if (isMalformed && response?.req.complete) {
      response.on('finish', () => answerAndLinger(socket, error));
      return;
    }
    // The parser still works, so the connection must close before the rest of a late request arrives.
    if (error.code === TIMEOUT && isNext && socket.writable) socket.write(answerTo(error));
    socket.destroy();
  }
}

function answerAndLinger(socket: Duplex, error: ParseError): void {
  if (socket.writable) socket.end(answerTo(error));
  const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.once('close', () => clearTimeout(timer));
}

function answerTo(failure: ParseError): string {
  const [status, code, error, reason] = explain(failure);
  const body = `${JSON.stringify({ error, code, reason, outcome: 'not-applied' })}\n`;
  const head = [
    `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ''}`,
    'Connection: close',
    'Content-Type: application/json',
    'X-Content-Type-Options: nosniff',
    `Content-Length: ${Buffer.byteLength(body)}`,
  ];
  return `${head.join('\r\n')}\r\n\r\n${body}`;
}

function explain({ code, reason = 'malformed', rawPacket }: ParseError): Explanation {
  const bad = (error: string): Explanation => [400, 'bad-request', error];
  if (rawPacket?.[0] === TLS_HANDSHAKE) return bad('this port does not use TLS; connect with http:// or ws://');
  if (/^(?:PROXY |\r\n\r\n\0\r\nQUIT)/.test(rawPacket?.toString('latin1', 0, 12) ?? ''))
    return bad('this server does not support the PROXY protocol; turn it off in the proxy');
  switch (code) {
    case TIMEOUT:
      return [408, 'request-timeout', 'the request took too long to arrive; send it again'];
    case 'HPE_HEADER_OVERFLOW':
      return [
        431,
        'too-large',
        `the URL and headers exceed ${maxHeaderSize} bytes; shorten them, or remove cookies`,
        'request-size',
      ];
    case 'HPE_CHUNK_EXTENSIONS_OVERFLOW':
      return [413, 'too-large', 'the chunk extensions are too large; send the body without them', 'request-size'];
    case 'HPE_PAUSED_H2_UPGRADE':
      return bad('this server does not support HTTP/2; use HTTP/1.1');
    case 'HPE_INVALID_EOF_STATE':
      return bad('the connection closed before the request was complete; check its Content-Length');
    case 'HPE_INVALID_URL':
    case 'HPE_INVALID_CONSTANT':
      return bad(`the request line is not valid HTTP (${reason}); ${ENCODE}`);
    default:
      return bad(`the request is not valid HTTP/1.1 (${reason}); correct the client or proxy that sent it`);
  }
}
