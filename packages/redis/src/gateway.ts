/**
 * Serves the Redis protocol on the sockets that its host has accepted. docs/internals/redis.md describes the design.
 */
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { Connection } from './connection.ts';
import { failureReply } from './execution/failures.ts';
import type { Peer } from './session/session-context.ts';
import { Session } from './session/session.ts';
import type { RedisGatewayOptions } from './shared.ts';
import { Shared } from './shared.ts';

/** The same paths from `src` and from `dist`. */
const THREAD_PROGRAM = '../dist/bundle/redis-thread.cjs';
const LUA_PROGRAM = '../dist/bundle/metered-lua.cjs';
/** A refused client has so long to read the reason. */
const REFUSAL_MS = 1000;

/** @internal */
export class RedisGateway {
  readonly #shared: Shared;
  #lastId = 0;

  constructor(options: RedisGatewayOptions) {
    // Read now, because an upgrade may replace the program's files before the first script comes.
    const read = (program: string): string => readFileSync(new URL(program, import.meta.url), 'utf8');
    this.#shared = new Shared(options, read(THREAD_PROGRAM), read(LUA_PROGRAM));
  }

  /** The socket must allow half-open connections. If `peer` throws at once, the client gets that error. */
  serve(socket: Socket, peer: Peer): void {
    try {
      this.#lastId += 1;
      new Connection(socket, new Session(this.#lastId, this.#shared, peer));
      this.#shared.metrics.totals.connections += 1;
      this.#shared.services.hub.follow();
    } catch (cause) {
      socket.on('error', () => undefined).resume();
      socket.end(failureReply(cause, false), 'latin1');
      setTimeout(() => socket.destroy(), REFUSAL_MS).unref();
    }
  }

  /** Announces a change of the node's directory to Sentinel clients. */
  onDirectoryUpdate(): void {
    this.#shared.services.sentinel.update();
  }

  /** Ends all connections as in the second half of `close`: no command starts, and one that fails gets no TRYAGAIN. */
  disconnectAll(graceMs: number): void {
    const connections = [...this.#shared.connections];
    for (const connection of connections) {
      connection.dropWaiting();
      void connection.drain();
    }
    setTimeout(() => {
      for (const connection of connections) connection.destroy();
    }, graceMs).unref();
  }

  /**
   * Gives the commands that have arrived `graceMs` to finish, and starts none in its second half. The host must pass no
   * further socket.
   */
  async close(graceMs: number): Promise<void> {
    const connections = [...this.#shared.connections];
    const drained = Promise.all(connections.map((connection) => connection.drain()));
    const waitHalf = () => Promise.race([drained, new Promise((resolve) => setTimeout(resolve, graceMs / 2).unref())]);
    await waitHalf();
    for (const connection of connections) connection.dropWaiting();
    await waitHalf();
    // This fails the commands that are still running.
    await this.#shared.close();
    await new Promise((resolve) => setImmediate(resolve));
    for (const connection of connections) connection.destroy();
  }
}
