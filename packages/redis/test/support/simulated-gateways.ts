/** Real gateways and Redis clients over simulated nodes, in virtual time and without sockets. */
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import type { Client } from '@kvorum/client';
import { createClientOver } from '@kvorum/client';
import type { Dialer } from '@kvorum/common';
import { decodeRequests, defaultSettings, isSameAddress, MetricsRegistry } from '@kvorum/common';
import { AbstractConnector, Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { World } from '../../../../simulations/src/world/world.ts';
import { RedisGateway } from '../../src/index.ts';
import { VirtualTime } from './virtual-time.ts';

export interface ClusterShape {
  readonly nodes?: number;
  readonly spares?: number;
  readonly partitions?: number;
  /** The processes with a Redis port. Default: all. */
  readonly ports?: readonly number[];
}

const FORMATION_MS = 3000;

export class SimulatedGateways {
  /** The process of each port that was told to dismiss its clients. */
  readonly dismissals: number[] = [];
  /** The processes that have more work than they can do. */
  readonly saturated = new Set<number>();
  readonly world: World;
  readonly time: VirtualTime;
  readonly ports: readonly number[];
  readonly #gateways = new Map<number, RedisGateway>();
  readonly #errors: unknown[] = [];
  /** The syncs of all WALs, and the requests of every kind that the gateways have sent. */
  #counts = { syncs: 0, requests: 0 };

  constructor({ nodes = 3, spares = 0, partitions = 12, ports }: ClusterShape = {}) {
    const world = new World({ seed: 1, nodes, spares, partitions, replication: 3, turnUsMax: 500 });
    world.startInOrder();
    world.runFor(FORMATION_MS);
    world.startAll();
    world.runFor(FORMATION_MS);
    world.onPoint = (_process, what) => {
      if (what === 'log commit: written') this.#counts.syncs += 1;
    };
    this.world = world;
    this.time = new VirtualTime(world);
    this.ports = ports ?? world.processes;
    for (const process of this.ports) this.#gateways.set(process, this.#startGateway(process));
    onTestFinished(async () => {
      await this.time.until(Promise.all([...this.#gateways.values()].map((gateway) => gateway.close(0))));
      expect(this.#errors).toEqual([]);
    });
  }

  /** Starts a node that is down, with a new gateway on that port, or without one. */
  async restart(process: number, port: number | undefined): Promise<void> {
    await this.time.until(this.#gateways.get(process)!.close(0));
    this.world.start(process);
    if (port !== undefined) this.#gateways.set(process, this.#startGateway(process, port));
  }

  async countDuring(act: () => Promise<unknown>) {
    this.#counts = { syncs: 0, requests: 0 };
    await act();
    return { ...this.#counts };
  }

  /** The options with which ioredis reaches the gateway of a process. */
  connectionTo(process: number) {
    const gateway = this.#gateways.get(process) as RedisGateway;
    const peer = {
      address: '127.0.0.1:1',
      localAddress: '127.0.0.1:2',
      takesTokens: false,
      seesAllKeys: () => true,
      authenticate: () => ({ id: 'anonymous', connect: () => this.clientAt(process) }),
    };
    class Connector extends AbstractConnector {
      connect(): Promise<Socket> {
        const [near, far] = duplexPair() as [Socket, Socket];
        gateway.serve(far, peer);
        this.stream = Object.assign(near, { setNoDelay: () => near, setKeepAlive: () => near });
        return Promise.resolve(near);
      }
    }
    return { Connector, maxRetriesPerRequest: null, retryStrategy: () => null };
  }

  redisAt(process: number): Redis {
    return new Redis(this.connectionTo(process));
  }

  clientAt(process: number): Client {
    const { world } = this;
    const dialer: Dialer = {
      localAddress: world.address(process),
      dial: (address, handlers) => {
        const target = world.processes.find((each) => isSameAddress(world.address(each), address)) as number;
        const connection = world.network.dial(process, target, handlers);
        const { send } = connection;
        connection.send = (frame) => {
          // Each client polls for the layout, which at its own node is a call within the process.
          const counted = decodeRequests(frame).filter(({ body }) => body.type !== 'layout' || target !== process);
          this.#counts.requests += counted.length;
          send(frame);
        };
        return connection;
      },
    };
    return createClientOver(dialer, [world.address(process)]);
  }

  #startGateway(process: number, port = 6379): RedisGateway {
    const node = this.world.node(process)!;
    const report = node.report.bind(node);
    node.report = () => ({ ...report(), redisPort: port });
    const directory = node.openRedisDirectory({
      address: () => ({ host: `db${process}`, port }),
      isListening: () => true,
      isSaturated: () => this.saturated.has(process),
      dismissClients: () => this.dismissals.push(process),
      onUpdate: () => gateway.onDirectoryUpdate(),
    });
    const gateway: RedisGateway = new RedisGateway({
      node: {
        directory: () => directory,
        layout: () => node.knownLayout,
        quotas: () => node.quotas,
        revisionOf: (group, scope) => node.revisionOf(group, scope),
        historyLimitsOf: (group) => node.historyLimitsOf(group),
        earlierMembers: () => node.earlierMembers,
        connect: () => this.clientAt(process),
      },
      settings: defaultSettings,
      metrics: new MetricsRegistry(),
      release: '0.0.0',
      startThread: (program) => this.time.startThread(program),
      onError: (error) => this.#errors.push(error),
    });
    return gateway;
  }
}
