/**
 * The actions of the control panel on a local cluster.
 *
 * State: the servers that are restarting or joining, and the load. Invariants: an action runs only if the state of its
 * node lists it, so actions on one node never overlap; nodes are added one at a time.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@kvorum/client';
import type { LocalCluster } from '../local-cluster.ts';
import { NODES_MAX } from '../local-cluster.ts';
import type { ServerProcess } from '../server-process.ts';
import { DemoLoad } from './demo-load.ts';
import type { LiveNode } from './live-node.ts';
import type { ControlledNode, ControlState, NodeAction } from './protocol.ts';

const SPARE_TIMEOUT_MS = 20_000;
const POLL_MS = 50;

const ACTIONS: Record<ControlledNode['state'], readonly NodeAction[]> = {
  // Windows has no SIGSTOP.
  running: process.platform === 'win32' ? ['kill', 'restart'] : ['kill', 'pause', 'restart'],
  paused: ['kill', 'resume', 'restart'],
  down: ['restart'],
  spare: ['kill', 'join', 'restart'],
  restarting: [],
  joining: [],
};

export class Controls {
  readonly #cluster: LocalCluster;
  readonly #client: Client;
  readonly #liveNode: LiveNode;
  readonly #busy = new Map<ServerProcess, 'restarting' | 'joining'>();
  readonly #closing = new AbortController();
  #isAdding = false;
  #load: DemoLoad | undefined;

  constructor(cluster: LocalCluster, client: Client, liveNode: LiveNode) {
    this.#cluster = cluster;
    this.#client = client;
    this.#liveNode = liveNode;
  }

  get state(): ControlState {
    return {
      nodes: this.#cluster.servers.map((server) => this.#describe(server)),
      nodesMax: NODES_MAX,
      load: this.#load?.state ?? { running: false, succeeded: 0, failed: 0 },
    };
  }

  async act(server: ServerProcess, action: NodeAction): Promise<void> {
    const { state, actions } = this.#describe(server);
    if (!actions.includes(action)) throw new Error(`cannot ${action} ${server.name} in the state "${state}"`);
    this.#cluster.news.push(`dashboard: ${action} ${server.name}`);
    switch (action) {
      case 'kill':
        return this.#cluster.kill(server);
      case 'pause':
        return server.pause();
      case 'resume':
        return server.resume();
      case 'restart':
        return this.#whileBusy(server, 'restarting', () => this.#cluster.restart(server));
      case 'join':
        return this.#whileBusy(server, 'joining', () => this.#join(server));
    }
  }

  /** Resolves when the cluster has accepted the new member. Replicas move to it afterwards. */
  async addNode(): Promise<void> {
    if (this.#isAdding) throw new Error('another node is being added; wait until it has joined');
    this.#isAdding = true;
    try {
      const member = await this.#liveNode.find();
      if (member === undefined) throw new Error('no node is running; restart or resume one first');
      await this.act(await this.#cluster.addServer(member), 'join');
    } finally {
      this.#isAdding = false;
    }
  }

  async startLoad(): Promise<void> {
    if (this.#load?.state.running === false) await this.#load.stop();
    this.#closing.signal.throwIfAborted();
    if (this.#load?.state.running !== true) this.#load = new DemoLoad(this.#client);
  }

  async stopLoad(): Promise<void> {
    await this.#load?.stop();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    // The load needs a quorum to delete its keys.
    for (const server of this.#cluster.servers) server.resume();
    await this.stopLoad();
  }

  #describe(server: ServerProcess): ControlledNode {
    const id = this.#client.layout?.nodes.find(
      ({ address }) => `${address.host}:${address.port}` === server.address,
    )?.id;
    const state = this.#busy.get(server) ?? stateOf(server, id !== undefined);
    return { name: server.name, id, address: server.address, state, actions: ACTIONS[state] };
  }

  async #whileBusy(server: ServerProcess, state: 'restarting' | 'joining', work: () => Promise<void>): Promise<void> {
    this.#busy.set(server, state);
    await work().finally(() => this.#busy.delete(server));
  }

  async #join(server: ServerProcess): Promise<void> {
    const deadline = performance.now() + SPARE_TIMEOUT_MS;
    while (!(await server.isSpare())) {
      if (server.ended) throw new Error(`${server.name} ${server.howItEnded}`);
      if (performance.now() > deadline)
        throw new Error(`${server.name} has not reached a member; see ${server.logFile}`);
      await delay(POLL_MS, undefined, { signal: this.#closing.signal });
    }
    // The first progress report means that the change is accepted. The cluster completes it without this client.
    const accepted = new AbortController();
    const signal = AbortSignal.any([accepted.signal, this.#closing.signal]);
    await this.#client.cluster
      .change({ type: 'add', addresses: [server.address] }, { signal, onProgress: () => accepted.abort() })
      .catch((error: Error) => {
        if (!accepted.signal.aborted) throw new Error(`${server.name} cannot join: ${error.message}`, { cause: error });
      });
  }
}

function stateOf(server: ServerProcess, isMember: boolean): ControlledNode['state'] {
  if (!server.running) return 'down';
  if (server.paused) return 'paused';
  return isMember ? 'running' : 'spare';
}
