/**
 * A client connection to a node of the in-process cluster. Like TCP, it holds its traffic back during a split.
 *
 * State: the events in flight in each direction. Invariants: events arrive in order and in a later turn of the event
 * loop; each end learns of the close once, and receives nothing after that.
 */
import { SystemClock } from '@kvorum/client';
import type { Connection, ConnectionHandlers } from '@kvorum/common';
import { copyBytes } from '@kvorum/common';
import type { Host, Topology } from './topology.ts';

const clock = new SystemClock();

/** The listening side. */
export interface Listener {
  readonly number: number;
  /** Returns undefined while the node is down. */
  accept(connection: Connection): Omit<ConnectionHandlers, 'onOpen'> | undefined;
}

class Pipe {
  readonly #isPassable: () => boolean;
  #events: (() => void)[] = [];
  #bytes = 0;

  constructor(isPassable: () => boolean) {
    this.#isPassable = isPassable;
  }

  get bytes(): number {
    return this.#bytes;
  }

  send(event: () => void, bytes = 0): void {
    this.#bytes += bytes;
    if (this.#events.push(event) === 1) this.resume();
  }

  resume(): void {
    clock.defer(() => {
      if (!this.#isPassable()) return;
      this.#bytes = 0;
      for (const event of this.#events.splice(0)) event();
    });
  }
}

/** One end of the connection. */
class End implements Connection {
  readonly remote = 'in-process';
  readonly pipe: Pipe;
  other: End = this;
  handlers: Omit<ConnectionHandlers, 'onOpen'> | undefined;
  #isClosed = false;

  constructor(pipe: Pipe) {
    this.pipe = pipe;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  send(frame: Uint8Array): void {
    if (this.#isClosed) return;
    const copy = copyBytes(frame);
    const { other } = this;
    this.pipe.send(() => {
      if (!other.#isClosed) other.handlers?.onFrame(copy);
    }, copy.length);
  }

  backlogBytes(): number {
    return this.pipe.bytes;
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clock.defer(() => this.handlers?.onClose(reason));
    this.pipe.send(() => this.other.close(reason));
  }
}

export function openSocket(topology: Topology, from: Host, to: Listener, handlers: ConnectionHandlers): Connection {
  const isPassable = (): boolean => topology.reaches(from, to.number);
  const [client, server] = [new End(new Pipe(isPassable)), new End(new Pipe(isPassable))];
  [client.other, server.other] = [server, client];
  const stopListening = topology.onChange(() => {
    if (client.isClosed && server.isClosed) stopListening();
    for (const { pipe } of [client, server]) pipe.resume();
  });
  client.handlers = handlers;
  client.pipe.send(() => {
    server.handlers = to.accept(server);
    if (server.handlers === undefined) return server.close('connection refused');
    server.pipe.send(() => {
      if (!client.isClosed) handlers.onOpen();
    });
  });
  return client;
}
