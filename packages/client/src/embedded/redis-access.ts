/**
 * Where an opener's Redis clients connect. That is the server's Redis port, unless the server runs in a container with
 * another loopback interface. The opener then listens itself, and relays each connection to the server.
 *
 * State: the login, and the relay. Invariant: a relay stays until `close`, so its URL survives every restart.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { statSync } from 'node:fs';
import type { AddressInfo, Server, Socket } from 'node:net';
import { createServer } from 'node:net';
import type { Grant, RedisLogin, Request } from '@kvorum/common/internal';
import { LOOPBACK, networkId } from '@kvorum/common/internal';

/** Every user of this container can connect to the relay, and each connection takes two descriptors. */
const RELAYED_MAX = 4096;

export class RedisAccess {
  readonly #connect: (request: Request) => Promise<Socket | undefined>;
  readonly #relayed = new Set<Socket>();
  #login: RedisLogin | undefined;
  #relay: Server | undefined;

  constructor(connect: (request: Request) => Promise<Socket | undefined>) {
    this.#connect = connect;
  }

  /** Valid after the first `follow`. */
  get url(): string {
    return `redis://default:${this.#login?.password}@${LOOPBACK}:${this.#login?.port}`;
  }

  /** Valid after the first `follow`. */
  get login(): RedisLogin {
    return this.#login as RedisLogin;
  }

  /** Takes note of a server's Redis port. */
  async follow({ network, ...granted }: NonNullable<Grant['redis']>): Promise<void> {
    if (this.#relay !== undefined) return;
    const isReachable = network === networkId(statSync);
    this.#login = isReachable ? granted : await this.#startRelay(this.#login ?? granted);
  }

  close(): void {
    this.#relay?.close();
    for (const socket of this.#relayed) socket.destroy();
  }

  async #startRelay(wanted: RedisLogin): Promise<RedisLogin> {
    // The program that has the port may have been sent the password.
    return this.#listen(wanted).catch(() => this.#listen({ port: 0, password: randomUUID() }));
  }

  async #listen({ port, password }: RedisLogin): Promise<RedisLogin> {
    const relay = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => void this.#pass(socket, password));
    relay.maxConnections = RELAYED_MAX;
    // Without `exclusive`, the workers of a Node.js cluster would share a port, but not its password.
    await once(relay.listen({ host: LOOPBACK, port, exclusive: true }), 'listening');
    this.#relay = relay.unref().on('error', () => undefined);
    return { port: (relay.address() as AddressInfo).port, password };
  }

  async #pass(client: Socket, password: string): Promise<void> {
    this.#relayed.add(client.unref());
    client.on('error', () => client.destroy()).on('close', () => this.#relayed.delete(client));
    const server = await this.#connect({ type: 'redis', password });
    if (server === undefined || client.destroyed) {
      server?.destroy();
      client.destroy();
      return;
    }
    client.pipe(server).pipe(client);
    client.on('close', () => server.destroy());
    // The server sends nothing more, so the client gets its last replies, and then the close.
    server.on('end', () => client.destroySoon()).on('close', () => client.destroySoon());
  }
}
