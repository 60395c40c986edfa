/**
 * Who holds an embedded server open. A hold is a connection to a loopback port, so the kernel ends it with its process,
 * and it needs no heartbeat. The standard input is the first hold: it lasts until the server's starter has connected.
 *
 * State: the holds. Invariant: once the last hold has ended, no other is granted.
 */
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { createServer } from 'node:net';
import type { Readable } from 'node:stream';
import type { Ending, Grant, Greeting, Request } from './protocol.ts';

export const LOOPBACK = '127.0.0.1';
const REQUEST_LENGTH_MAX = 1024;

export interface HoldHandlers {
  greeting(): Greeting;
  /** Resolves once the server serves what the request asks for. */
  grant(request: Request): Promise<Grant>;
  onReleased(): void;
}

export class Holds {
  readonly #handlers: HoldHandlers;
  readonly #holds = new Set<Readable>();

  constructor(first: Readable, handlers: HoldHandlers) {
    this.#handlers = handlers;
    this.#holds.add(first);
    first.on('close', () => this.#release(first));
    first.on('error', () => first.destroy());
    first.resume();
  }

  get areReleased(): boolean {
    return this.#holds.size === 0;
  }

  /** Returns the port. */
  async listen(): Promise<number> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#accept(socket));
    await once(server.listen(0, LOOPBACK), 'listening');
    return (server.address() as AddressInfo).port;
  }

  #accept(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    send(socket, this.#handlers.greeting());
    // This opener waits until the process has ended, and then starts another.
    if (this.areReleased) return send(socket, { isEnding: true });
    this.#holds.add(socket);
    socket.on('close', () => this.#release(socket));
    socket.on('end', () => {
      this.#release(socket);
      if (this.areReleased) send(socket, { isEnding: true });
      else socket.end();
    });
    readRequest(socket, (request) => void this.#handlers.grant(request).then((grant) => send(socket, grant)));
  }

  #release(hold: Readable): void {
    if (this.#holds.delete(hold) && this.areReleased) this.#handlers.onReleased();
  }
}

function send(socket: Socket, message: Greeting | Grant | Ending): void {
  if (socket.writable) socket.write(`${JSON.stringify(message)}\n`);
}

/** Reads the first line, and discards the rest. Closes a connection that does not begin with a request. */
function readRequest(socket: Socket, onRequest: (request: Request) => void): void {
  let text = '';
  const onData = (chunk: string): void => {
    text += chunk;
    if (!text.includes('\n') && text.length <= REQUEST_LENGTH_MAX) return;
    socket.off('data', onData);
    const request = parseRequest(text);
    if (request === undefined) socket.destroy();
    else onRequest(request);
  };
  socket.setEncoding('utf8').on('data', onData);
}

function parseRequest(text: string): Request | undefined {
  try {
    return { redis: (JSON.parse(text) as Partial<Request>).redis === true };
  } catch {
    return undefined;
  }
}
