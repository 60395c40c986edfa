/**
 * A connection that holds an embedded server open. server/src/embedded/protocol.ts describes the exchange.
 */
import { readFileSync, realpathSync } from 'node:fs';
import type { Socket } from 'node:net';
import { createConnection } from 'node:net';
import path from 'node:path';
import type { Ending, Grant, Greeting, HoldNote, Request } from '@kvorum/server/internal';
import { Messages } from './messages.ts';

export const LOOPBACK = '127.0.0.1';
/** A crashed server's port may belong to a program that says nothing. */
const GREETING_TIMEOUT_MS = 3000;
/** A server that is paused must not make `close` hang. */
const RELEASE_TIMEOUT_MS = 30_000;

export class Hold {
  /** Resolves once the connection has closed, for whatever reason. */
  readonly closed: Promise<void>;
  readonly #socket: Socket;
  readonly #messages: Messages;

  private constructor(port: number) {
    const socket = createConnection({ host: LOOPBACK, port, noDelay: true });
    this.#socket = socket;
    this.#messages = new Messages(socket);
    this.closed = new Promise((resolve) => socket.once('close', () => resolve()));
    socket.on('timeout', () => socket.destroy());
  }

  /** Resolves with undefined unless the directory's own server answers. */
  static async take(directory: string, greetingTimeoutMs = GREETING_TIMEOUT_MS): Promise<Hold | undefined> {
    const lock = readLock(directory);
    if (lock === undefined) return undefined;
    const hold = new Hold(lock.holdPort);
    hold.#socket.setTimeout(greetingTimeoutMs);
    const greeting = await hold.#messages.next<Greeting>();
    hold.#socket.setTimeout(0);
    if (greeting?.directory === lock.realPath) return hold;
    hold.#socket.destroy();
    return undefined;
  }

  /** Without a grant, resolves once the server is gone: with 'ended' if it had no holder left, and else with 'died'. */
  async request(request: Request): Promise<Grant | 'ended' | 'died'> {
    this.#socket.write(`${JSON.stringify(request)}\n`);
    const answer = await this.#messages.next<Grant | Ending>();
    if (answer !== undefined && 'port' in answer) {
      // The client decides how long the process lives.
      this.#socket.unref();
      return answer;
    }
    await this.#awaitClose();
    return answer === undefined ? 'died' : 'ended';
  }

  /** Resolves with whether this was the last hold, and the server has ended. */
  async release(): Promise<boolean> {
    this.#socket.end();
    await this.#awaitClose();
    const answer = await this.#messages.next<Ending>();
    return answer !== undefined && this.#socket.readableEnded;
  }

  #awaitClose(): Promise<void> {
    this.#socket.ref();
    this.#socket.setTimeout(RELEASE_TIMEOUT_MS);
    return this.closed;
  }
}

/** Returns undefined if there is no lock file, or it is not that of an embedded server. */
function readLock(directory: string): (HoldNote & { readonly realPath: string }) | undefined {
  try {
    const { holdPort = 0 } = JSON.parse(readFileSync(path.join(directory, 'LOCK'), 'utf8')) as Partial<HoldNote>;
    const isPort = Number.isInteger(holdPort) && holdPort > 0 && holdPort < 2 ** 16;
    return isPort ? { holdPort, realPath: realpathSync.native(directory) } : undefined;
  } catch {
    return undefined;
  }
}
