/**
 * Reads request bodies.
 *
 * State: the bytes that bodies hold, from their arrival until their request has been handled, even if its connection
 * closes first.
 * Invariants: these exceed the budget only for callers below their share; a body is returned only if it is complete.
 * Small bodies are not counted, since the limit on connections bounds them, so they pass even while large ones have
 * used up the budget.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { backgroundClock } from '@kvorum/client/internal';
import type { ErrorReason, Settings } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { BufferPool } from '@kvorum/common/internal';
import { badRequest, HttpError } from './errors.ts';

export const SMALL_BODY_BYTES = 16 * 1024;

export function hasBody({ headers }: IncomingMessage): boolean {
  return headers['transfer-encoding'] !== undefined || Number(headers['content-length']) > 0;
}

interface Upload {
  readonly response: ServerResponse;
  readonly account: ClientAccount;
  readonly fail: (error: HttpError) => void;
  bytes: number;
}

export class Uploads {
  readonly #stallMs: number;
  /** An upload must advance by this much in each period. */
  readonly #rateMin: { readonly bytes: number; readonly periodMs: number };
  readonly #pool: BufferPool<Upload>;
  readonly #counted = new Map<ServerResponse, Upload>();

  constructor(settings: Settings) {
    const { limits, timings } = settings;
    this.#pool = new BufferPool(backgroundClock, settings, {
      bytesMax: () => limits.httpBufferedBytesMax,
      // The handler of a complete request may be running.
      spares: ({ response }) => response.req.complete,
      evict: ({ fail }) => fail(busy()),
    });
    this.#stallMs = timings.headersTimeoutMs;
    this.#rateMin = { bytes: limits.transferBytesMin, periodMs: timings.httpTransferMsMax };
  }

  /** Reads a request's body, and refuses one above `bytesMax` with `reason`. `release` must follow. */
  read(
    request: IncomingMessage,
    response: ServerResponse,
    account: ClientAccount,
    bytesMax: number,
    reason: ErrorReason,
  ): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const { 'content-length': declared, 'content-encoding': encoding = 'identity', expect } = request.headers;
      if (Number(declared) > bytesMax) throw tooLarge(bytesMax, reason);
      if (encoding.toLowerCase() !== 'identity')
        throw new HttpError(415, 'bad-request', 'Content-Encoding is not supported; send the body without it');
      // Node.js removes only the chunked coding.
      if ((request.headers['transfer-encoding'] ?? 'chunked').toLowerCase() !== 'chunked')
        throw new HttpError(
          501,
          'unsupported',
          'Transfer-Encoding must be chunked alone; send the body without another coding',
        );
      if (request.headers['content-range'] !== undefined)
        throw badRequest('Content-Range is not supported; send the whole body in one request');
      if (expect !== undefined && request.httpVersion === '1.1') response.writeContinue();
      const capacityMax = declared === undefined ? bytesMax : Number(declared);
      let buffer: Buffer | undefined;
      let length = 0;
      let renewedAtLength = 0;
      const fail = (error: HttpError): void => {
        clearTimeout(stall);
        clearTimeout(trickle);
        request.off('data', onData);
        buffer = undefined;
        this.#hold(upload, 0);
        reject(error);
      };
      const upload: Upload = { response, account, fail, bytes: 0 };
      const onData = (chunk: Buffer): void => {
        const needed = length + chunk.length;
        if (needed > bytesMax) return fail(tooLarge(bytesMax, reason));
        if (needed > (buffer?.length ?? 0)) {
          // One buffer that doubles: a list of tiny chunks would cost far more than its bytes.
          const capacity = buffer === undefined ? needed : Math.min(2 * needed, capacityMax);
          if (!this.#grow(upload, counted(capacity))) return fail(busy());
          buffer = buffer === undefined ? chunk : Buffer.concat([buffer], capacity);
        }
        if (buffer !== chunk) buffer?.set(chunk, length);
        length = needed;
        if (length === capacityMax) return;
        stall.refresh();
        if (trickle !== undefined && length - renewedAtLength < this.#rateMin.bytes) return;
        renewedAtLength = length;
        trickle = trickle?.refresh() ?? setTimeout(() => fail(tooSlow(this.#rateMin)), this.#rateMin.periodMs);
      };
      let trickle: NodeJS.Timeout | undefined;
      const stall = setTimeout(() => fail(stalled(this.#stallMs)), this.#stallMs);
      request.on('data', onData).on('data', (chunk: Buffer) => account.onTraffic(chunk.length));
      request.on('error', () => fail(badRequest('the connection closed before the body was complete')));
      request.on('end', () => {
        clearTimeout(stall);
        clearTimeout(trickle);
        resolve(length === buffer?.length ? buffer : (buffer?.subarray(0, length) ?? new Uint8Array(0)));
      });
    });
  }

  release(response: ServerResponse): void {
    const upload = this.#counted.get(response);
    this.#counted.delete(response);
    if (upload !== undefined) this.#hold(upload, 0);
  }

  /** Raises the bytes that an upload holds, and returns whether it could. */
  #grow(upload: Upload, bytes: number): boolean {
    const { response, account } = upload;
    const added = bytes - upload.bytes;
    if (added === 0) return true;
    if (response.destroyed) return false;
    if (!this.#pool.makeRoom(account.holder, added)) {
      account.onRefused('bytes');
      return false;
    }
    this.#counted.set(response, upload);
    this.#hold(upload, bytes);
    return true;
  }

  #hold(upload: Upload, bytes: number): void {
    upload.account.heldBytes += bytes - upload.bytes;
    upload.bytes = bytes;
    this.#pool.hold(upload, bytes);
  }
}

function counted(capacity: number): number {
  return capacity > SMALL_BODY_BYTES ? capacity : 0;
}

function tooLarge(bytesMax: number, reason: ErrorReason): HttpError {
  if (bytesMax === 0) return badRequest('this route takes no body; put its parameters in the query string');
  return new HttpError(413, 'too-large', `the body is larger than the limit of ${bytesMax} bytes`, {}, reason);
}

function busy(): HttpError {
  return new HttpError(503, 'busy', 'this node has too many large uploads in flight; retry later');
}

function tooSlow({ bytes, periodMs }: { readonly bytes: number; readonly periodMs: number }): HttpError {
  const message = `the upload advanced by less than ${bytes} bytes in ${periodMs / 1000} s; send it faster`;
  return new HttpError(408, 'request-timeout', message, { connection: 'close' });
}

function stalled(stallMs: number): HttpError {
  const message = `the upload stalled for ${stallMs / 1000} s; send the whole body`;
  return new HttpError(408, 'request-timeout', message, { connection: 'close' });
}
