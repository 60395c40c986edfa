/** An in-process cluster that has tokens and exposes its dialer, unlike that of `startTestCluster`. */
import { performance } from 'node:perf_hooks';
import { afterAll } from 'vitest';
import type { Client } from '@kvorum/client';
import { createClientOver, SystemClock } from '@kvorum/client';
import type { Connection, Dialer } from '@kvorum/common';
import { isSameAddress } from '@kvorum/common';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { PeerNetwork } from '../../../testing/src/cluster/peer-network.ts';
import { openSocket } from '../../../testing/src/cluster/socket.ts';
import { addressOf, TestNode } from '../../../testing/src/cluster/test-node.ts';
import { Topology } from '../../../testing/src/cluster/topology.ts';

const credential = { type: 'node', host: 'test', mayClaim: () => true };

export class SecuredCluster implements Dialer {
  readonly nodes: TestNode[] = [];
  /** The options of the nodes. A change applies at a node's next start. */
  readonly options;
  readonly client: Client;
  readonly topology = new Topology();
  readonly #peers = new PeerNetwork(this.topology);
  readonly #clients: Client[] = [];

  constructor(options: object = {}) {
    const security = { mode: 'secured', onEnforced: () => undefined };
    this.options = { clusterSize: 1, partitions: 2, replication: 1, security, ...options };
    for (let count = 0; count < this.options.clusterSize; count += 1) this.startNode();
    this.client = this.connect(this, 10_000);
  }

  startNode(): void {
    const node = new TestNode(this.nodes.length + 1, this.options, this.#peers, this);
    this.nodes.push(node);
    node.start();
  }

  async healthy(): Promise<void> {
    while (!this.nodes.every((node) => node.isHealthy)) await advance(2);
  }

  connect(dialer: Dialer, timeoutMs: number): Client {
    const client = createClientOver(dialer, [addressOf(1)], { timeoutMs });
    this.#clients.push(client);
    return client;
  }

  dial(...[address, handlers]: Parameters<Dialer['dial']>): Connection {
    const accept = (connection: Connection) =>
      this.nodes
        .find(({ number }) => isSameAddress(addressOf(number), address))
        ?.accept(Object.assign(connection, { credential, isEncrypted: true }));
    return openSocket(this.topology, Symbol('client'), { number: 1, accept }, handlers);
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close({ timeoutMs: 0 })));
    for (const node of this.nodes) node.kill();
  }
}

/** Lets skipped time pass. */
export function advance(delayMs: number): Promise<void> {
  return new Promise((resolve) => new SystemClock().setTimer(delayMs, resolve));
}

/**
 * Like `skippableTime`, but `performance.now` skips too, because administrative calls take their deadlines from it. The
 * wall clock does not skip, because idempotency keys would expire.
 */
export function skippableDeadlines(): ReturnType<typeof skippableTime> {
  const { prototype } = SystemClock;
  const { monotonicMs, wallMs } = prototype;
  afterAll(() => {
    Reflect.deleteProperty(performance, 'now');
    prototype.monotonicMs = monotonicMs;
  });
  prototype.monotonicMs = performance.now.bind(performance);
  const skip = skippableTime();
  prototype.wallMs = wallMs;
  performance.now = prototype.monotonicMs;
  return skip;
}
