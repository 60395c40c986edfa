/**
 * Sends replies.
 *
 * State: the large replies that their callers have not read yet. A read whose reply finds no room among them is refused
 * as busy. Small replies are not counted: a connection has one at a time.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { backgroundClock } from '@kvorum/client/internal';
import type { Settings } from '@kvorum/common';
import type { ClientAccount, PoolPolicy } from '@kvorum/common/internal';
import { BufferPool } from '@kvorum/common/internal';
import { errorReply, HttpError } from './errors.ts';
import type { Headers, Reply } from './reply.ts';
import { commonHeaders } from './reply.ts';
import { hasBody, SMALL_BODY_BYTES } from './uploads.ts';

/** How long the rest of a refused body is read and discarded. */
const LINGER_MS = 2000;
const JOINED_BYTES_MAX = 1024;
const BYTES_PER_TIMEOUT = 256 * 1024;

/** A reply or an event that its reader has not taken yet. */
export interface Unread {
  readonly account: ClientAccount;
  readonly response: ServerResponse;
  /** When it was written. A socket does not report partial writes, so no later progress is known. */
  readonly progressMs: number;
}

/** Creates a pool that disconnects slow readers. Their timeout grows with the bytes that they must take. */
export function unreadPool(
  settings: Settings,
  policy: Pick<PoolPolicy<Unread>, 'spares' | 'overdrawsFirst'>,
): BufferPool<Unread> {
  return new BufferPool(backgroundClock, settings, {
    bytesMax: () => settings.limits.httpBufferedBytesMax,
    timeoutMs: (bytes) => settings.timings.httpTransferMsMax * Math.max(1, bytes / BYTES_PER_TIMEOUT),
    evict: ({ response }) => response.destroy(),
    ...policy,
  });
}

/**
 * Converts a long text to bytes. A socket would hold both the text and a copy of it, and V8 does not report the copy
 * to the server's memory watch.
 */
export function bytesIfLong(text: string): string | Uint8Array {
  return text.length > SMALL_BODY_BYTES ? Buffer.from(text) : text;
}

export class Downloads {
  readonly #pool: BufferPool<Unread>;

  constructor(settings: Settings) {
    this.#pool = unreadPool(settings, {
      // The result of a write is lost only if its reader is slow.
      spares: ({ response }, cause) => cause === 'memory' && response.req.method !== 'GET',
    });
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
      if (!this.#pool.makeRoom(account.holder, bytes) && request.method === 'GET') {
        account.onRefused('bytes');
        const busy = new HttpError(503, 'busy', 'this node has too many large replies in flight; retry later');
        return this.send(request, response, account, errorReply(busy));
      }
      const unread = { account, response, progressMs: backgroundClock.monotonicMs() };
      this.#pool.hold(unread, bytes);
      response.once('close', () => this.#pool.hold(unread, 0));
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
