/**
 * The driver of every run of real servers under faults. A test gives it a cluster and workloads, and then a schedule of
 * the faults in faults.ts.
 */
import type { Cluster } from './cluster.ts';
import { print } from './print.ts';

/** Clients that keep a cluster busy while a test injects faults, and the checker of what they saw. */
export interface Workload {
  /** Waits until every client has completed an operation that began after this call. */
  progress(): Promise<void>;
  /** Stops the clients and checks their history. The cluster must be healthy. */
  check(): Promise<void>;
}

export interface Fault {
  readonly name: string;
  inject(): unknown;
  /** Ends the fault. The driver itself restarts the nodes that have exited. */
  repair?(): unknown;
}

export class FaultRun {
  readonly #cluster: Cluster;
  readonly #start: (place: number) => unknown;
  readonly #workloads: readonly Workload[];
  readonly #startMs = performance.now();

  /** The cluster must be healthy. `start` restarts one of its nodes. */
  constructor(
    { cluster, start = (place) => cluster.start(place) }: { cluster: Cluster; start?: (place: number) => unknown },
    workloads: readonly Workload[],
  ) {
    this.#cluster = cluster;
    this.#start = start;
    this.#workloads = workloads;
  }

  async progress(workloads = this.#workloads): Promise<void> {
    await Promise.all(workloads.map((workload) => workload.progress()));
  }

  /** The `unaffected` workloads must make progress during the fault, and all must after it. */
  async endure(fault: Fault, unaffected = this.#workloads): Promise<void> {
    await this.inflict(fault, () => this.progress(unaffected));
    await this.recover();
  }

  /** Keeps the fault up until `meanwhile` has ended. Does not wait for the recovery. */
  async inflict(fault: Fault, meanwhile?: () => Promise<unknown>): Promise<void> {
    print(`after ${Math.round((performance.now() - this.#startMs) / 1000)} s: ${fault.name}`);
    await fault.inject();
    await meanwhile?.();
    await fault.repair?.();
    for (const [place, server] of this.#cluster.servers.entries()) if (!server.alive) this.#start(place);
  }

  async recover(): Promise<void> {
    await this.#cluster.healthy();
    await this.progress();
  }

  /** Stops and checks the workloads. */
  async check(): Promise<void> {
    await Promise.all(this.#workloads.map((workload) => workload.check()));
  }
}
