/**
 * Sends the requests of AWS's SDK. An exchange fails if the server falls silent, and follows no redirect. The SDK's own
 * handler would take a slow link or a slow consumer for silence.
 */
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import http from 'node:http';
import https from 'node:https';
import { Readable } from 'node:stream';
import type { HttpRequest } from '@smithy/core/protocols';
import { buildQueryString } from '@smithy/core/protocols';
import { showDuration } from '@kvorum/common';
import type { Agents } from './agents.ts';

const TEXT_BYTES_MAX = 8 * 1024 * 1024;
const PIECE_BYTES = 64 * 1024;

export interface ExchangeOptions {
  readonly agents: Agents;
  readonly silenceMs: number;
  readonly signal: AbortSignal;
  /** Is told how much of the body has been sent. */
  readonly onProgress?: ((bytes: number) => void) | undefined;
}

export interface Reply {
  readonly statusCode: number;
  readonly headers: IncomingHttpHeaders;
  /** The caller must begin to read it, which releases the connection in the end. */
  readonly body: Readable;
}

export function serverOf({ protocol, hostname, port }: HttpRequest): URL {
  return new URL(`${protocol}//${hostname}:${port ?? ''}`);
}

export function exchange(message: HttpRequest, options: ExchangeOptions): Promise<Reply> {
  const { agents, silenceMs, signal, onProgress } = options;
  const { method, headers } = message;
  const url = serverOf(message);
  const path = [message.path, buildQueryString(message.query)].filter(Boolean).join('?');
  const body = typeof message.body === 'string' ? Buffer.from(message.body) : (message.body as Uint8Array | undefined);
  const agent = agents.agentFor(url, silenceMs, signal);
  return new Promise((resolve, reject) => {
    const protocol = url.protocol === 'https:' ? https : http;
    const request = protocol.request(url, { method, path, headers, agent, signal, timeout: silenceMs });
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
      const { statusCode = 0, headers } = response;
      resolve({ statusCode, headers, body: Readable.from(bodyOf(response, silenceMs)) });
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
  // If the body began before the connection, HttpProxyAgent would send the header again in the middle of it.
  request.once('socket', () => sendFrom(0));
}

export async function textOf({ body }: Reply): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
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
  return Object.assign(new Error(`no answer for ${showDuration(silenceMs)}`), { name: 'TimeoutError' });
}
