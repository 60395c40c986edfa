/**
 * A whole cluster in the process of an application's tests: real nodes and real clients, without sockets or files.
 *
 * State: the nodes, the clients and the split of the network. Invariant: after `close` no timer of the cluster is left.
 */
import type { Bytes, Client } from '@kvorum/client';
import { createClientOver, KvorumError, SystemClock } from '@kvorum/client';
import { refuseUnknownOptions } from '@kvorum/client/internal';
import type { Dialer } from '@kvorum/common';
import { isSameAddress } from '@kvorum/common';
import { PeerNetwork } from './peer-network.ts';
import { openSocket } from './socket.ts';
import type { ClusterShape } from './test-node.ts';
import { addressOf, TestNode } from './test-node.ts';
import type { Host } from './topology.ts';
import { Topology } from './topology.ts';
import type { TestClientOptions, TestCluster, TestClusterOptions } from './types.ts';

const NODES_MAX = 15;
const PARTITIONS_MAX = 64;
const POLL_MS = 2;
const START_POLLS_MAX = 15_000;

/**
 * Starts a cluster in this process and waits until every partition has a leader.
 *
 * @returns The cluster. Declare it with `await using`, or call `close`.
 * @throws A `KvorumError` with the code `bad-request` for an invalid option.
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  refuseUnknownOptions('startTestCluster', options, { nodes: true, partitions: true, replication: true });
  const clusterSize = checkCount('nodes', options.nodes ?? 3, NODES_MAX);
  const cluster = new InProcessCluster({
    clusterSize,
    partitions: checkCount('partitions', options.partitions ?? 12, PARTITIONS_MAX),
    replication: checkCount('replication', options.replication ?? Math.min(3, clusterSize), clusterSize),
  });
  try {
    await cluster.start();
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}

class InProcessCluster implements TestCluster {
  readonly nodes: readonly number[];
  readonly client: Client;
  readonly #topology = new Topology();
  readonly #nodes: readonly TestNode[];
  readonly #clients = new Map<Client, Host>();
  /** Answers `leaderOf`, even if the test has closed its clients or cut them off. */
  #observer: Client | undefined;
  #closing: Promise<void> | undefined;

  constructor(shape: ClusterShape) {
    const peers = new PeerNetwork(this.#topology);
    this.nodes = Array.from({ length: shape.clusterSize }, (_, place) => place + 1);
    this.#nodes = this.nodes.map((number) => new TestNode(number, shape, peers, this.#dialerOf(number)));
    this.client = this.#newClient({});
  }

  async start(): Promise<void> {
    for (const node of this.#nodes) node.start();
    await until(() => this.#nodes.every((node) => node.isHealthy));
    await this.client.ready();
  }

  async connect(options: TestClientOptions = {}): Promise<Client> {
    this.#checkOpen();
    refuseUnknownOptions("a test cluster's connect", options, { timeoutMs: true, after: true });
    const client = this.#newClient(options);
    await client.ready();
    return client;
  }

  async leaderOf(key: Bytes): Promise<number> {
    this.#checkOpen();
    this.#observer ??= this.#newClient({});
    let leader = 0;
    await this.#observer.get(key, { onServed: ({ node }) => (leader = node) });
    return leader;
  }

  kill(...nodes: readonly number[]): void {
    if (nodes.length === 0)
      throw new KvorumError('bad-request', 'name at least one node, such as 1, or ...cluster.nodes for all');
    for (const node of nodes.map((number) => this.#node(number))) node.kill();
  }

  restart(...nodes: readonly number[]): void {
    this.kill(...nodes);
    for (const number of new Set(nodes)) this.#node(number).start();
  }

  partition(...sides: readonly (readonly (number | Client)[])[]): void {
    if (sides.length === 0 || sides.some((side) => !Array.isArray(side)))
      throw new KvorumError('bad-request', 'partition takes one array for each side, such as partition([1], [2, 3])');
    const hosts = sides.map((side) => side.map((member) => this.#hostOf(member)));
    if (new Set(hosts.flat()).size < hosts.flat().length)
      throw new KvorumError('bad-request', 'a node or client is listed twice; put each on one side');
    this.#topology.split(hosts);
  }

  heal(): void {
    this.#checkOpen();
    this.#topology.split([]);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    // A client revokes its leases when it closes, and would wait for that in vain behind a split.
    this.#topology.split([]);
    await Promise.allSettled([...this.#clients.keys()].map((client) => client.close({ timeoutMs: 0 })));
    for (const node of this.#nodes) node.kill();
  }

  #newClient(options: TestClientOptions): Client {
    const host = Symbol('client');
    const client = createClientOver(this.#dialerOf(host), this.nodes.map(addressOf), options);
    this.#clients.set(client, host);
    return client;
  }

  #dialerOf(host: Host): Dialer {
    return {
      dial: (address, handlers) => {
        const number = this.nodes.find((each) => isSameAddress(addressOf(each), address)) ?? 0;
        const listener = this.#nodes[number - 1] ?? { number, accept: () => undefined };
        return openSocket(this.#topology, host, listener, handlers);
      },
    };
  }

  #hostOf(member: number | Client): Host {
    if (typeof member !== 'object') return this.#node(member).number;
    const host = this.#clients.get(member);
    if (host !== undefined) return host;
    throw new KvorumError('bad-request', 'a side lists node numbers, cluster.client and clients of cluster.connect()');
  }

  #node(number: number): TestNode {
    this.#checkOpen();
    const node = this.#nodes.find((each) => each.number === number);
    if (node !== undefined) return node;
    const message = `the test cluster has no node ${String(number)}; use a number from 1 to ${this.nodes.length}`;
    throw new KvorumError('bad-request', message);
  }

  #checkOpen(): void {
    if (this.#closing !== undefined) throw new KvorumError('closed', 'the test cluster is closed; start another one');
  }
}

function checkCount(name: string, count: number, max: number): number {
  if (Number.isInteger(count) && count >= 1 && count <= max) return count;
  throw new KvorumError('bad-request', `${name} must be a whole number from 1 to ${max}, not ${String(count)}`);
}

async function until(isDone: () => boolean): Promise<void> {
  const clock = new SystemClock();
  for (let polls = 0; !isDone(); polls += 1) {
    if (polls === START_POLLS_MAX) throw new KvorumError('unavailable', 'the test cluster did not form in time');
    await new Promise<void>((resolve) => clock.setTimer(POLL_MS, resolve));
  }
}
