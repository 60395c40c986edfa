/** One HTTP exchange, which fails if the server falls silent. It follows no redirect. */
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage, RequestOptions } from 'node:http';
import http from 'node:http';
import https from 'node:https';
import { showDuration } from '@kvorum/common';

const TEXT_BYTES_MAX = 8 * 1024 * 1024;
const PIECE_BYTES = 64 * 1024;

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The caller must begin to read it, which releases the connection in the end. */
  readonly body: AsyncIterable<Buffer>;
}

export function exchange(
  url: URL,
  options: RequestOptions,
  body: Uint8Array | undefined,
  silenceMs: number,
  onProgress?: (bytes: number) => void,
): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const request = (url.protocol === 'https:' ? https : http).request(url, { ...options, timeout: silenceMs });
    request.on('error', reject);
    request.on('timeout', () => request.destroy(silence(silenceMs)));
    // The end of a body waits in the system's buffers, where its progress is invisible. So the wait for the reply grows
    // by the time that the body has taken so far.
    const startedMs = performance.now();
    const awaitReply = () => request.setTimeout(silenceMs + Math.floor(performance.now() - startedMs));
    if (body !== undefined) request.on('finish', awaitReply);
    request.on('response', (response) => {
      request.off('finish', awaitReply);
      request.setTimeout(0);
      // A server that refuses an upload early may never read the rest of it.
      response.on('close', () => {
        if (!request.writableFinished) request.destroy();
      });
      resolve({ status: response.statusCode ?? 0, headers: response.headers, body: bodyOf(response, silenceMs) });
    });
    if (body === undefined) request.end();
    else sendInPieces(request, body, onProgress);
  });
}

/** A TLS socket counts a write as traffic only when the write is complete, so each write must be short. */
function sendInPieces(request: ClientRequest, body: Uint8Array, onProgress?: (bytes: number) => void): void {
  const sendFrom = (start: number): void => {
    const end = Math.min(start + PIECE_BYTES, body.length);
    const piece = body.subarray(start, end);
    onProgress?.(end);
    if (end === body.length) request.end(piece);
    else
      request.write(piece, (error) => {
        if (!error) sendFrom(end);
      });
  };
  request.setHeader('content-length', body.length);
  // If the body began before the connection, HttpProxyAgent would send the header again in the middle of it.
  request.once('socket', () => sendFrom(0));
}

export async function textOf({ body }: Reply): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body) {
    bytes += chunk.length;
    if (bytes > TEXT_BYTES_MAX) throw new Error('the reply is too long');
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

/** The time that the consumer takes does not count as silence. */
async function* bodyOf(response: IncomingMessage, silenceMs: number): AsyncGenerator<Buffer, void, undefined> {
  const startTimer = () => setTimeout(() => response.destroy(silence(silenceMs)), silenceMs);
  let timer = startTimer();
  try {
    for await (const chunk of response) {
      clearTimeout(timer);
      yield chunk as Buffer;
      timer = startTimer();
    }
  } finally {
    clearTimeout(timer);
  }
}

function silence(silenceMs: number): Error {
  return new Error(`no answer for ${showDuration(silenceMs)}`);
}
