/**
 * Grants the requests of openers: waits until the node serves, opens the Redis port when the first opener asks for it,
 * and records the ports.
 *
 * State: the recorded ports, and the Redis port once it has been asked for.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isSameAddress, KvorumError } from '@kvorum/common';
import type { Node } from '../core/index.ts';
import type { EmbeddedServer } from '../embedding.ts';
import type { Ports } from './ports-file.ts';
import { portOrAny, writePorts } from './ports-file.ts';
import type { Grant, Request } from './protocol.ts';

const LOOK_MS = 5;

/** Throws unless the node is, or will form, a cluster by itself. */
export function checkIsAlone({ formed, clusterId, id }: Node, directory: string): void {
  const isAlone = formed === undefined ? clusterId === '' || id === 1 : formed.nodes === 1;
  if (!isAlone) throw partOfCluster(directory);
}

export class Service {
  readonly #server: EmbeddedServer;
  readonly #directory: string;
  #ports: Ports;
  #redisPort: Promise<number> | undefined;

  private constructor(server: EmbeddedServer, directory: string, ports: Ports) {
    this.#server = server;
    this.#directory = directory;
    this.#ports = ports;
  }

  /** Resolves once the layout has the server's address. The earlier address may belong to the original of a copy. */
  static async start(server: EmbeddedServer, directory: string, ports: Ports): Promise<Service> {
    const { node, address } = server;
    const service = new Service(server, directory, ports);
    service.#record({ port: address.port });
    while (node.layout?.nodes.some((member) => isSameAddress(member.address, address)) !== true) {
      if (node.state === 'spare') throw partOfCluster(directory);
      await delay(LOOK_MS);
    }
    return service;
  }

  async grant({ redis }: Request): Promise<Grant> {
    const { node, address } = this.#server;
    const grant = { clusterId: node.clusterId, port: address.port };
    if (!redis) return grant;
    this.#redisPort ??= this.#serveRedis();
    return { ...grant, redisPort: await this.#redisPort };
  }

  async #serveRedis(): Promise<number> {
    const redisPort = await this.#server.serveRedis(await portOrAny(this.#ports.redisPort));
    this.#record({ redisPort });
    return redisPort;
  }

  #record(change: Ports): void {
    const ports = { ...this.#ports, ...change };
    // An unchanged file is not rewritten, so that a directory on a full disk still opens.
    if (ports.port === this.#ports.port && ports.redisPort === this.#ports.redisPort) return;
    writePorts(this.#directory, ports);
    this.#ports = ports;
  }
}

function partOfCluster(directory: string): KvorumError {
  return new KvorumError(
    'bad-request',
    `${directory} cannot be opened: it holds one node of a larger cluster; start the nodes with "kvorum server" or ` +
      '"kvorum local", and open the kvorum:// URL of the cluster',
  );
}
