/**
 * A client inside a node's own process. It has no network delay, so an operation's latency is that of the servers
 * alone.
 */
import type { Command, Connection, GroupReply, GroupRequest, Query, RequestBody } from '@kvorum/common';
import { decodeReplies, encodeCommands, encodeRequests, isQuery } from '@kvorum/common';
import type { ProcessId } from './network.ts';
import type { World } from './world.ts';

export class DirectClient {
  readonly #frames: { onFrame(frame: Uint8Array): void };
  readonly #waiting = new Map<number, (reply: GroupReply) => void>();
  readonly #group: number;
  #lastRequest = 0;
  #session = 0;
  #sequence = 0;

  constructor(world: World, process: ProcessId, group: number) {
    const acceptor = world.network.acceptorOf(process);
    if (acceptor === undefined) throw new Error(`process ${process} does not listen`);
    this.#group = group;
    const connection: Connection = {
      remote: 'the same process',
      send: (frame) => this.#onReplies(frame),
      backlogBytes: () => 0,
      close: (reason) => {
        throw new Error(`the node closed a connection from its own process: ${reason}`);
      },
    };
    this.#frames = acceptor.accept(connection, () => undefined);
  }

  /** Sends the operation to the node, which forwards it unless it serves the group itself. */
  ask(operation: Command | Query, done: (reply: GroupReply) => void): void {
    const group = this.#group;
    if (isQuery(operation)) {
      this.send({ type: 'read', group, query: operation }, done);
      return;
    }
    if (this.#session === 0) {
      this.send({ type: 'open-session', group }, (reply) => {
        if (reply.type !== 'session') return done(reply);
        this.#session = reply.session;
        this.ask(operation, done);
      });
      return;
    }
    this.#sequence += 1;
    const [session, sequence] = [this.#session, this.#sequence];
    const commands = [{ sequence, command: operation }];
    this.send({ type: 'execute', group, session, floor: sequence, after: 0, commands: encodeCommands(commands) }, done);
  }

  send(request: GroupRequest, done: (reply: GroupReply) => void): void {
    this.#lastRequest += 1;
    this.#waiting.set(this.#lastRequest, done);
    const body: RequestBody = { type: 'group', forward: true, request };
    this.#frames.onFrame(encodeRequests([{ id: this.#lastRequest, body }]));
  }

  #onReplies(frame: Uint8Array): void {
    for (const { id, body } of decodeReplies(frame)) {
      const done = this.#waiting.get(id);
      this.#waiting.delete(id);
      done?.(body as GroupReply);
    }
  }
}
