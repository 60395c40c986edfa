/** A connection that keeps an embedded server open. */
import type { Socket } from 'node:net';
import type { Ending, Grant, ReferenceOptions } from '@kvorum/common/internal';
import { sendLine } from '@kvorum/common/internal';
import type { Endpoint } from './endpoint.ts';
import { ask, findEndpoint } from './endpoint.ts';

/** A server that is paused must not make `close` hang. */
const RELEASE_TIMEOUT_MS = 30_000;

export class Reference {
  readonly endpoint: Endpoint;
  readonly grant: Grant;
  /** Resolves once the connection has closed, for whatever reason. */
  readonly closed: Promise<void>;
  readonly #socket: Socket;

  private constructor(endpoint: Endpoint, grant: Grant, socket: Socket) {
    this.endpoint = endpoint;
    this.grant = grant;
    this.closed = whenClosed(socket);
    // The client decides how long the process lives.
    this.#socket = socket.unref();
  }

  /**
   * Resolves with undefined unless the directory's own server answers, and with 'ended' once a server that had no
   * holder left is gone.
   */
  static async take(
    directory: string,
    options: ReferenceOptions,
    timeoutMs?: number,
  ): Promise<Reference | 'ended' | undefined> {
    const endpoint = findEndpoint(directory);
    if (endpoint === undefined) return undefined;
    const exchange = await ask<Grant & Ending>(endpoint, { type: 'hold', ...options }, { timeoutMs });
    if (exchange === undefined) return undefined;
    const { socket, answer } = exchange;
    if (answer.isEnding !== true) return new Reference(endpoint, answer as Grant, socket);
    await awaitClose(socket);
    return 'ended';
  }

  /** Resolves once the server has ended, or serves only others. */
  release(): Promise<void> {
    sendLine(this.#socket, {});
    return awaitClose(this.#socket);
  }
}

function awaitClose(socket: Socket): Promise<void> {
  if (!socket.destroyed) socket.ref().setTimeout(RELEASE_TIMEOUT_MS, () => socket.destroy());
  return whenClosed(socket);
}

function whenClosed(socket: Socket): Promise<void> {
  return socket.destroyed ? Promise.resolve() : new Promise((resolve) => socket.once('close', () => resolve()));
}
