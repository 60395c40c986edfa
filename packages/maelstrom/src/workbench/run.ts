/**
 * One run. The nodes start, and clients send requests at a given rate while the network is partitioned and healed. The
 * network then heals for the last time, and the checker examines the clients' history. All time comes from the clock
 * and all randomness from the seed, so the same code runs processes in real time and in-process nodes in virtual time.
 */
import type { Clock } from '@kvorum/common';
import type { Message } from '../node/message.ts';
import { RpcError } from '../node/rpc-error.ts';
import type { WorkbenchClient } from './clients.ts';
import { Clients } from './clients.ts';
import type { Operation, Outcome, Verdict } from './history.ts';
import type { Latency, NetworkWatcher } from './network.ts';
import { Network } from './network.ts';
import type { PartitionShape } from './partitions.ts';
import { cutsOf } from './partitions.ts';
import { Chance } from './random.ts';
import { registerServices } from './services.ts';
import type { Topology } from './topology.ts';
import { neighboursOf } from './topology.ts';
import type { Traffic } from './traffic.ts';
import type { Load, Request, Workload } from './workload.ts';

/** The pause between a worker's final requests, and the time limit for all of them. */
const FINAL_PAUSE_MS = 200;
const FINAL_MS_MAX = 10_000;
const RPC_TIMEOUT_MS = 5000;
const INIT_TIMEOUT_MS = 10_000;
const RECOVERY_MS = 10_000;
const ARREARS_MS_MAX = 100;

export interface RunOptions {
  readonly nodes: readonly string[];
  readonly seed: number;
  readonly timeLimitMs: number;
  /** Operations a second, of all clients together. */
  readonly rate: number;
  readonly workers: number;
  readonly latency: Latency;
  /** The shapes that partitions may have. Empty means no partitions. */
  readonly partitions: readonly PartitionShape[];
  readonly nemesisIntervalMs: number;
  readonly topology: Topology;
  readonly keyCount: number;
  readonly txnLengthMax: number;
  readonly writesPerKeyMax: number;
  readonly consistencyModels: readonly string[];
}

/** A running node, in this process or in its own. */
export interface NodeHost {
  receive(message: Message): void;
  /** Stops the node, and resolves when it has ended. */
  stop(): Promise<void>;
}

/** Starts a node. `fail` aborts the run, because the node has violated the protocol. */
export type StartNode = (id: string, send: (message: Message) => void, fail: (reason: string) => void) => NodeHost;

export interface RunResult {
  readonly operations: readonly Operation[];
  readonly verdict: Verdict;
  /** The numbers of messages: those in which no client takes part, and all others. */
  readonly messages: { readonly servers: number; readonly clients: number };
  /** The size of the messages in which no client takes part. */
  readonly traffic: Traffic;
  /** The number of partitions. Undefined if the run had no nemesis. */
  readonly partitions: number | undefined;
}

/** The run ended before it reached a verdict. */
export class RunAborted extends Error {
  override readonly name = 'RunAborted';
}

export async function runWorkload(
  workload: Workload,
  options: RunOptions,
  clock: Clock,
  startNode: StartNode,
  watcher?: NetworkWatcher,
): Promise<RunResult> {
  const network = new Network(clock, new Chance(options.seed, 'latency'), options.latency);
  network.watcher = watcher;
  registerServices(network, new Chance(options.seed, 'services'));
  let abort = (_: string): void => undefined;
  const aborted = new Promise<never>((_, reject) => {
    abort = (reason) => reject(new RunAborted(reason));
  });
  const hosts: NodeHost[] = [];
  try {
    for (const id of options.nodes) {
      const host = startNode(
        id,
        (message) => sendOf(network, id, message, abort),
        (reason) => abort(`${id} ${reason}`),
      );
      hosts.push(host);
      network.register(id, (message) => host.receive(message));
    }
    const run = new Run(workload, options, clock, network);
    return await Promise.race([run.go(), aborted]);
  } finally {
    await Promise.all(hosts.map((host) => host.stop()));
  }
}

/**
 * Sends a node's message, or aborts the run if its sender or recipient is invalid. The real harness would silently stop
 * reading that node.
 */
function sendOf(network: Network, id: string, message: Message, abort: (reason: string) => void): void {
  const refuse = (what: string): void =>
    abort(`${id} sent a message ${what}: ${JSON.stringify(message).slice(0, 300)}`);
  if (message.src !== id) refuse(`in the name of "${message.src}"`);
  else if (!network.has(message.dest)) refuse(`to "${message.dest}", who is not there (any more)`);
  else network.send(message);
}

class Run {
  readonly #workload: Workload;
  readonly #options: RunOptions;
  readonly #clock: Clock;
  readonly #network: Network;
  readonly #clients: Clients;
  readonly #load: Load;
  readonly #operations: Operation[] = [];
  #partitions = 0;
  #lastProcess: number;
  readonly #workers: { client: WorkbenchClient; process: number }[];

  constructor(workload: Workload, options: RunOptions, clock: Clock, network: Network) {
    this.#workload = workload;
    this.#options = options;
    this.#clock = clock;
    this.#network = network;
    this.#clients = new Clients(clock, network);
    const { nodes, keyCount, txnLengthMax, writesPerKeyMax, consistencyModels, seed } = options;
    const chance = new Chance(seed, 'load');
    this.#load = workload.start({ nodes, chance, keyCount, txnLengthMax, writesPerKeyMax, consistencyModels });
    this.#workers = Array.from({ length: options.workers }, (_, process) => ({
      client: this.#clients.open(),
      process,
    }));
    this.#lastProcess = options.workers - 1;
  }

  async go(): Promise<RunResult> {
    await this.#initialise();
    const endMs = this.#clock.monotonicMs() + this.#options.timeLimitMs;
    const stopNemesis = this.#startNemesis();
    await this.#keepAsking(endMs);
    stopNemesis();
    this.#network.cut([]);
    if (this.#load.final !== undefined) {
      await this.#pause(RECOVERY_MS);
      await Promise.all(this.#workers.map((_, worker) => this.#finish(worker)));
    }
    const { servers, clients } = this.#network.counts;
    return {
      operations: this.#operations,
      verdict: this.#load.check(this.#operations),
      messages: { servers, clients },
      traffic: this.#network.meter.traffic,
      partitions: this.#options.partitions.length === 0 ? undefined : this.#partitions,
    };
  }

  async #initialise(): Promise<void> {
    const { nodes, topology } = this.#options;
    const tell = async (
      body: (node: string) => Parameters<WorkbenchClient['ask']>[1],
      timeoutMs: number,
    ): Promise<void> => {
      await Promise.all(
        nodes.map(async (node) => {
          const client = this.#clients.open();
          const asked = body(node);
          const reply = await client.ask(node, asked, timeoutMs).catch((error: unknown) => {
            throw new RunAborted(`${node} did not take "${asked.type}": ${(error as Error).message}`);
          });
          if (reply.type !== `${asked.type}_ok`)
            throw new RunAborted(`${node} answered ${asked.type} with ${reply.type}`);
          client.close();
        }),
      );
    };
    await tell((node) => ({ type: 'init', node_id: node, node_ids: nodes }), INIT_TIMEOUT_MS);
    if (this.#workload.hasTopology === true) {
      await tell(() => ({ type: 'topology', topology: neighboursOf(topology, nodes) }), RPC_TIMEOUT_MS);
    }
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.setTimer(ms, resolve));
  }

  /** Alternately starts and heals partitions. Returns a function that stops doing so. */
  #startNemesis(): () => void {
    const { partitions, nemesisIntervalMs, nodes, seed } = this.#options;
    if (partitions.length === 0) return () => undefined;
    const chance = new Chance(seed, 'nemesis');
    let isCut = false;
    let cancel: () => void;
    const wait = (): void => {
      cancel = this.#clock.setTimer(2 * nemesisIntervalMs * chance.fraction(), () => {
        const cuts = isCut ? [] : cutsOf(chance.pick(partitions), nodes, chance);
        this.#network.cut(cuts);
        // In a small cluster, some shapes cut no link.
        if (cuts.length > 0) this.#partitions += 1;
        isCut = !isCut;
        wait();
      });
    };
    wait();
    return () => cancel();
  }

  /** Starts operations at the configured rate until `endMs`. It waits whenever all workers are busy. */
  async #keepAsking(endMs: number): Promise<void> {
    const { rate, seed } = this.#options;
    const chance = new Chance(seed, 'pace');
    const free = this.#workers.map((_, worker) => worker);
    const busy = new Set<Promise<void>>();
    let nextMs = this.#clock.monotonicMs();
    while (rate > 0 && nextMs < endMs) {
      const waitMs = nextMs - this.#clock.monotonicMs();
      if (waitMs > 0) await this.#pause(waitMs);
      if (free.length === 0) await Promise.race(busy);
      if (this.#clock.monotonicMs() >= endMs) break;
      const [worker] = free.splice(chance.below(free.length), 1) as [number];
      const asking = this.#perform(worker, this.#load.next(worker), false).then(() => {
        free.push(worker);
        busy.delete(asking);
      });
      busy.add(asking);
      // Catch up on delays from timers and busy workers, but by at most `ARREARS_MS_MAX`.
      nextMs = Math.max(nextMs, this.#clock.monotonicMs() - ARREARS_MS_MAX) + (2000 / rate) * chance.fraction();
    }
    await this.#pause(Math.max(0, endMs - this.#clock.monotonicMs()));
    await Promise.all(busy);
  }

  async #finish(worker: number): Promise<void> {
    const endMs = this.#clock.monotonicMs() + FINAL_MS_MAX;
    while (this.#clock.monotonicMs() < endMs) {
      const request = this.#load.final?.(worker);
      if (request === undefined) return;
      await this.#perform(worker, request, true);
      await this.#pause(FINAL_PAUSE_MS);
    }
  }

  async #perform(worker: number, { f, value, run, isRead = false }: Request, isFinal: boolean): Promise<void> {
    const { nodes, latency } = this.#options;
    const current = this.#workers[worker] as { client: WorkbenchClient; process: number };
    const node = nodes[worker % nodes.length] as string;
    const timeoutMs = this.#workload.timeoutMs?.(latency.ms) ?? RPC_TIMEOUT_MS;
    const { process, client } = current;
    const invokedMs = this.#clock.monotonicMs();
    let outcome: Outcome = 'ok';
    let result: unknown;
    let error: string | undefined;
    try {
      result = await run((body) => client.ask(node, body, timeoutMs));
    } catch (failure) {
      outcome = this.#outcomeOf(failure, isRead);
      error = (failure as Error).message;
    }
    const endedMs = this.#clock.monotonicMs();
    this.#operations.push({ process, node, f, value, outcome, result, error, invokedMs, endedMs, isFinal });
    if (outcome !== 'info') return;
    this.#lastProcess += 1;
    current.process = this.#lastProcess;
    this.#load.onNewProcess?.(worker);
    if (this.#workload.keepsClients === true) return;
    client.close();
    current.client = this.#clients.open();
  }

  #outcomeOf(failure: unknown, isRead: boolean): Outcome {
    if (this.#workload.errorsAreUnknown === true) return 'info';
    if (failure instanceof RpcError) return failure.definite || isRead ? 'fail' : 'info';
    return 'info';
  }
}
