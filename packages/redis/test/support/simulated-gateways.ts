/** Real gateways and Redis clients over simulated nodes, in virtual time and without sockets. */
import type { Socket } from 'node:net';
import type { Client } from '@kvorum/client';
import { createClientOver } from '@kvorum/client';
import type { Dialer } from '@kvorum/common';
import { decodeRequests, defaultSettings, isSameAddress, MetricsRegistry } from '@kvorum/common';
import { VirtualTime } from '@kvorum/test-support/core/virtual-time';
import type { RedisOptions } from 'ioredis';
import { AbstractConnector, Redis } from 'ioredis';
import { expect, onTestFinished } from 'vitest';
import { World } from '../../../../simulations/src/world/world.ts';
import type { DirectReads } from '../../src/index.ts';
import { RedisGateway } from '../../src/index.ts';
import { GatewayProcess } from './gateway-process.ts';

export interface ClusterShape {
  readonly seed?: number;
  readonly nodes?: number;
  readonly spares?: number;
  readonly partitions?: number;
  /** The processes with a Redis port. Default: all. */
  readonly ports?: readonly number[];
}

const FORMATION_MS = 3000;
const REDIS_PORT = 6379;

function formWorld({ seed = 1, nodes = 3, spares = 0, partitions = 12 }: ClusterShape): World {
  const world = new World({ seed, nodes, spares, partitions, replication: 3, turnUsMax: 500 });
  world.startInOrder();
  world.runFor(FORMATION_MS);
  world.startAll();
  world.runFor(FORMATION_MS);
  return world;
}

/** A gateway starts, pauses and crashes with its node. */
export class SimulatedGateways {
  /** The process of each port that was told to dismiss its clients. */
  readonly dismissals: number[] = [];
  /** The processes that have more work than they can do. */
  readonly saturated = new Set<number>();
  /** The unexpected errors of the gateways, which fail the test. */
  readonly errors: unknown[] = [];
  readonly world: World;
  readonly time: VirtualTime;
  readonly ports: readonly number[];
  /** How long a gateway's thread takes to answer a message, in microseconds. */
  threadAnswerUs = (): number => 200;
  /** The Redis port with which each process starts. */
  readonly #portOf: Map<number, number | undefined>;
  readonly #running = new Map<number, { gateway: RedisGateway; host: GatewayProcess }>();
  /** The syncs of all WALs, and the requests of every kind that the gateways have sent. */
  #counts = { syncs: 0, requests: 0 };

  /** All nodes of `world` must be up. */
  constructor(shape: ClusterShape = {}, world = formWorld(shape)) {
    world.onPoint = (_process, what) => {
      if (what === 'log commit: written') this.#counts.syncs += 1;
    };
    this.world = world;
    this.time = new VirtualTime(world, world.random.stream('gateways'));
    this.ports = shape.ports ?? world.processes;
    this.#portOf = new Map(this.ports.map((process) => [process, REDIS_PORT]));
    for (const process of this.ports) this.#onUp(process);
    world.watch({ onUp: (process) => this.#onUp(process), onDown: (process) => void this.#onDown(process) });
    onTestFinished(async () => {
      await this.stop();
      expect(this.errors).toEqual([]);
    });
  }

  /** Ends the gateways, and returns to real time. The end of the test does that too. */
  async stop(): Promise<void> {
    const ended = [...this.#running.keys()].map((process) => this.#onDown(process));
    this.time.stop();
    await Promise.all(ended);
  }

  /** Starts a node that is down, with a new gateway on that port, or without one. */
  restart(process: number, port: number | undefined): void {
    this.#portOf.set(process, port);
    this.world.start(process);
  }

  async countDuring(act: () => Promise<unknown>) {
    this.#counts = { syncs: 0, requests: 0 };
    await act();
    return { ...this.#counts };
  }

  /** The options with which ioredis reaches the gateway of a process. */
  connectionTo(process: number) {
    const connect = (): Socket => {
      const { gateway, host } = this.#running.get(process) ?? {};
      if (gateway === undefined || host === undefined) throw new Error('connection refused');
      const peer = {
        address: '127.0.0.1:1',
        localAddress: '127.0.0.1:2',
        takesTokens: false,
        seesAllKeys: () => true,
        authenticate: () => ({
          id: 'anonymous',
          connect: () => this.clientAt(process, host),
          directReads: this.#directReadsAt(process, host),
        }),
      };
      return host.connect((socket) => gateway.serve(socket, peer));
    };
    class Connector extends AbstractConnector {
      connect(): Promise<Socket> {
        return new Promise((resolve) => resolve((this.stream = connect())));
      }
    }
    return { Connector, maxRetriesPerRequest: null, retryStrategy: () => null };
  }

  redisAt(process: number, options?: Pick<RedisOptions, 'enableReadyCheck' | 'enableOfflineQueue'>): Redis {
    return new Redis({ ...this.connectionTo(process), ...options });
  }

  /** A client on the machine of a process. It belongs to the test, unless it runs in `host`. */
  clientAt(process: number, host?: GatewayProcess): Client {
    const { world, time } = this;
    const enter = (callback: () => void): void => (host ? host.enter(callback) : time.enter(undefined, callback));
    const dialer: Dialer = {
      localAddress: world.address(process),
      dial: (address, handlers) => {
        const target = world.processes.find((each) => isSameAddress(world.address(each), address)) ?? -1;
        const connection = world.network.dial(process, target, {
          onOpen: () => enter(() => handlers.onOpen()),
          onFrame: (frame) => enter(() => handlers.onFrame(frame)),
          onProgress: (isDelayed) => enter(() => handlers.onProgress?.(isDelayed)),
          onClose: (reason) => enter(() => handlers.onClose(reason)),
        });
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

  #directReadsAt(process: number, host: GatewayProcess): DirectReads {
    const reads = this.world.node(process)!.directReadsOf({ type: 'anonymous' });
    return {
      read: (key) => reads.read(key),
      confirm: (read, done) => reads.confirm(read, (leads) => host.enter(() => done(leads))),
    };
  }

  #onUp(process: number): void {
    const port = this.#portOf.get(process);
    if (port === undefined) return;
    const host = new GatewayProcess(this.time, this.world.fenceOf(process));
    host.enter(() => this.#running.set(process, { host, gateway: this.#startGateway(process, port, host) }));
  }

  async #onDown(process: number): Promise<void> {
    const host = this.#running.get(process)?.host;
    this.#running.delete(process);
    await host?.end();
  }

  #startGateway(process: number, port: number, host: GatewayProcess): RedisGateway {
    const node = this.world.node(process)!;
    const report = node.report.bind(node);
    node.report = () => ({ ...report(), redisPort: port });
    const directory = node.openRedisDirectory({
      address: () => ({ host: `db${process}`, port }),
      isListening: () => true,
      isSaturated: () => this.saturated.has(process),
      dismissClients: () => this.dismissals.push(process),
      onUpdate: () => host.enter(() => gateway.onDirectoryUpdate()),
    });
    const gateway: RedisGateway = new RedisGateway({
      node: {
        directory: () => directory,
        layout: () => node.knownLayout,
        quotas: () => node.quotas,
        revisionOf: (group, scope) => node.revisionOf(group, scope),
        hasUnappliedWrites: (group) => node.hasUnappliedWrites(group),
        historyLimitsOf: (group) => node.historyLimitsOf(group),
        earlierMembers: () => node.earlierMembers,
        connect: () => this.clientAt(process, host),
      },
      settings: defaultSettings,
      metrics: new MetricsRegistry(),
      release: '0.0.0',
      startThread: (program) => host.startThread(program, () => this.threadAnswerUs()),
      onError: (error) => this.errors.push(error),
    });
    return gateway;
  }
}
