/**
 * Serves the requests of openers: grants references, opens the Redis port when the first opener asks for it, and hands
 * connections to the node.
 *
 * State: the Redis port once it has been asked for.
 */
import { statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Layout } from '@kvorum/common';
import { clusterVersionOf, isSameAddress, KvorumError } from '@kvorum/common';
import type { Grant, RedisLogin, Request } from '@kvorum/common/internal';
import { EMBEDDED_ADDRESS, EMBEDDED_NAME, networkId, sendLine } from '@kvorum/common/internal';
import { NEWEST_VERSION } from '../core/layout/cluster-version.ts';
import type { EmbeddedServer } from '../process/embedding.ts';
import type { RedisPort } from '../process/open-redis-port.ts';
import type { ClaimedDirectory } from './claim.ts';
import { reusableLogin, saveLogin } from './ports-file.ts';
import { isSameSecret, newSecret } from './secrets.ts';

const LOOK_MS = 5;
/** Half a minute. An election takes a fifth of a second, unless the disk is full. */
const LOOKS_MAX = 6000;

interface ServedRedis {
  readonly port: RedisPort;
  readonly login: RedisLogin;
}

export class Service {
  readonly #server: EmbeddedServer;
  readonly #directory: ClaimedDirectory;
  readonly #onClient: (socket: Socket) => void;
  #redis: Promise<ServedRedis> | undefined;

  private constructor(server: EmbeddedServer, directory: ClaimedDirectory, onClient: (socket: Socket) => void) {
    this.#server = server;
    this.#directory = directory;
    this.#onClient = onClient;
  }

  /**
   * Resolves once the node serves a layout with the server's address. `kvorum server` may have given the node another
   * one, and an old directory first raises its cluster version.
   */
  static async start(
    server: EmbeddedServer,
    directory: ClaimedDirectory,
    onClient: (socket: Socket) => void,
  ): Promise<Service> {
    const isListed = (): boolean =>
      server.node.knownLayout?.nodes.some(({ address }) => isSameAddress(address, EMBEDDED_ADDRESS)) === true;
    for (let looks = 0; !isListed(); looks += 1) {
      if (looks === LOOKS_MAX)
        throw new KvorumError('timeout', `the server of ${directory.path} does not get ready; see server.log there`);
      await delay(LOOK_MS);
    }
    return new Service(server, directory, onClient);
  }

  async serve(socket: Socket, request: Request): Promise<void> {
    switch (request.type) {
      case 'hold':
        return sendLine(socket, await this.#grant(request.redis));
      case 'client':
        return handOver(socket, this.#onClient);
      case 'redis': {
        const { port } = await this.#servedRedis();
        return handOver(socket, () => port.accept(socket, (given) => isSameSecret(given, request.password)));
      }
      default:
        socket.destroy();
    }
  }

  async #grant(hasRedis: boolean): Promise<Grant> {
    const { clusterId, layout } = this.#server.node;
    const grant = { clusterId, isFinalized: clusterVersionOf(layout as Layout) === NEWEST_VERSION.number };
    if (!hasRedis) return grant;
    const { login } = await this.#servedRedis();
    return { ...grant, redis: { ...login, network: networkId(statSync) } };
  }

  #servedRedis(): Promise<ServedRedis> {
    this.#redis ??= this.#serveRedis();
    return this.#redis;
  }

  async #serveRedis(): Promise<ServedRedis> {
    const { path, id } = this.#directory;
    const former = await reusableLogin(path, id);
    const password = former?.password ?? newSecret();
    const port = await this.#server.serveRedis(former?.port ?? 0, (given) => isSameSecret(given, password));
    const login = { port: port.address.port, password };
    // An unchanged file is not rewritten, so that a directory on a full disk still opens.
    if (former === undefined) await saveLogin(path, id, login);
    return { port, login };
  }
}

/** The opener waits for the answer, so no byte of the next protocol has been read yet. */
function handOver(socket: Socket, accept: (socket: Socket) => void): void {
  if (socket.destroyed || socket.readableEnded) return void socket.destroy();
  sendLine(socket, {});
  // A Unix socket has no remote address for the lists of clients and for the log.
  accept(Object.defineProperty(socket, 'remoteAddress', { value: EMBEDDED_NAME }));
}
