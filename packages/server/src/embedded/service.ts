/**
 * Grants the requests of openers: waits until the node serves, opens the Redis port when the first opener asks for it,
 * and records the ports.
 *
 * State: the recorded ports, and the Redis port once it has been asked for.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { isSameAddress, KvorumError } from '@kvorum/common';
import type { EmbeddedServer } from '../embedding.ts';
import type { Ports } from './ports-file.ts';
import { portOrAny, writePorts } from './ports-file.ts';
import type { Grant, Request } from './protocol.ts';

const LOOK_MS = 5;
/** Half a minute. An election takes a fifth of a second, unless the disk is full. */
const LOOKS_MAX = 6000;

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
    const isListed = (): boolean => node.layout?.nodes.some((each) => isSameAddress(each.address, address)) === true;
    for (let looks = 0; !isListed(); looks += 1) {
      if (looks === LOOKS_MAX)
        throw new KvorumError('timeout', `the server of ${directory} does not get ready; see server.log there`);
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
