/**
 * Sends replies.
 *
 * State: the large replies that their callers have not read yet, oldest first. When they exceed the budget, slow
 * readers are disconnected, and then those of the largest holder if the caller is below its share. Otherwise a read is
 * refused as busy. Small replies are not counted: a connection has one at a time.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Limits } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { Holdings } from '@kvorum/common/internal';
import { errorReply, HttpError } from './errors.ts';
import type { Headers, Reply } from './reply.ts';
import { commonHeaders } from './reply.ts';
import { hasBody, SMALL_BODY_BYTES } from './uploads.ts';

/** A reader counts as slow after this time, but only while memory is short. */
const SLOW_AFTER_MS = 1000;
/** How long the rest of a refused body is read and discarded. */
const LINGER_MS = 2000;
const JOINED_BYTES_MAX = 1024;
const BYTES_PER_TIMEOUT = 256 * 1024;

/**
 * The time in which a reader must take so many bytes. It grows with them, since a socket does not report partial
 * writes.
 */
export function transferMsMax(bytes: number, timeoutMs: number): number {
  return timeoutMs * Math.max(1, bytes / BYTES_PER_TIMEOUT);
}

/**
 * Converts a long text to bytes. A socket would hold both the text and a copy of it, and V8 does not report the copy
 * to the server's memory watch.
 */
export function bytesIfLong(text: string): string | Uint8Array {
  return text.length > SMALL_BODY_BYTES ? Buffer.from(text) : text;
}

export class Downloads {
  readonly #limits: Pick<Limits, 'httpBufferedBytesMax'>;
  readonly #timeoutMs: number;
  readonly #unread = new Map<ServerResponse, { readonly account: ClientAccount; readonly sinceMs: number }>();
  readonly #shares = new Holdings<ServerResponse>();

  constructor(limits: Pick<Limits, 'httpBufferedBytesMax'>, timeoutMs: number) {
    this.#limits = limits;
    this.#timeoutMs = timeoutMs;
  }

  send(
    request: IncomingMessage,
    response: ServerResponse,
    account: ClientAccount,
    { status, headers, body }: Reply,
  ): void {
    if (response.destroyed) return;
    const bytes = body === undefined ? 0 : Buffer.byteLength(body);
    if (bytes > SMALL_BODY_BYTES && request.method !== 'HEAD') {
      // The result of a write must not be withheld.
      if (!this.#makeRoom(account, bytes) && request.method === 'GET') {
        account.onRefused('bytes');
        const busy = new HttpError(503, 'busy', 'this node has too many large replies in flight; retry later');
        return this.send(request, response, account, errorReply(busy));
      }
      this.#hold(response, account, bytes);
    }
    const head = withCommonHeaders(headers);
    if (status !== 204 && status !== 304) head.push('content-length', String(bytes));
    response.writeHead(status, head);
    if (!request.complete && hasBody(request)) linger(request, response, body);
    else if (typeof body === 'string') response.end(bytesIfLong(body));
    // Node.js sends a string in one buffer with the head, and bytes in a second one.
    else if (body !== undefined && bytes <= JOINED_BYTES_MAX) response.end(latin1(body), 'latin1');
    else response.end(body);
  }

  #makeRoom({ holder }: ClientAccount, bytes: number): boolean {
    // A reply that exceeds a small budget by itself is sent alone.
    while (this.#shares.total > 0 && this.#shares.total + bytes > this.#limits.httpBufferedBytesMax) {
      const [oldest] = this.#unread;
      const isSlow = oldest !== undefined && performance.now() - oldest[1].sinceMs >= SLOW_AFTER_MS;
      const victim = isSlow
        ? oldest[0]
        : [...this.#shares.yielding(holder, bytes)].find(({ req }) => req.method === 'GET');
      if (victim === undefined) return false;
      this.#unread.get(victim)?.account.onRefused('bytes');
      this.#release(victim);
      victim.destroy();
    }
    return true;
  }

  #hold(response: ServerResponse, account: ClientAccount, bytes: number): void {
    this.#unread.set(response, { account, sinceMs: performance.now() });
    this.#shares.set(response, account.holder, bytes);
    const deadline = setTimeout(() => response.destroy(), transferMsMax(bytes, this.#timeoutMs));
    response.once('close', () => {
      clearTimeout(deadline);
      this.#release(response);
    });
  }

  #release(response: ServerResponse): void {
    this.#shares.delete(response);
    this.#unread.delete(response);
  }
}

/** Names and values in turn, which Node.js takes faster than an object. */
function withCommonHeaders(headers: Headers): string[] {
  const head: string[] = [];
  for (const name in commonHeaders) if (!(name in headers)) head.push(name, commonHeaders[name] as string);
  for (const name in headers) head.push(name, headers[name] as string);
  return head;
}

function latin1(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

/** Closing a connection that is still sending resets it, and many clients would then lose the reply (RFC 9112, 9.6). */
function linger(request: IncomingMessage, response: ServerResponse, body: Reply['body']): void {
  response.write(typeof body === 'object' ? body : bytesIfLong(body ?? ''));
  const deadline = setTimeout(() => response.destroy(), LINGER_MS);
  response.once('close', () => clearTimeout(deadline));
  request.once('end', () => response.end()).resume();
}
