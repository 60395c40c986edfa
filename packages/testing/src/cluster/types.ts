/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The public interface of the in-process cluster.
 */
import type { Bytes, Client, ConnectOptions } from '@kvorum/client';

/** Options of `startTestCluster`. */
export interface TestClusterOptions {
  /** The number of nodes, 1 to 15. Default: 3. */
  readonly nodes?: number | undefined;
  /** The number of partitions, 1 to 64. Default: 12, so that tested code keeps working after a split. */
  readonly partitions?: number | undefined;
  /** The number of replicas of each partition. Default: 3, or `nodes` if there are fewer. */
  readonly replication?: number | undefined;
}

/** Options of `TestCluster.connect`. */
export type TestClientOptions = Pick<ConnectOptions, 'timeoutMs' | 'after'>;

/**
 * A cluster of real nodes in this process, with disks and a network in memory. It runs on real time.
 *
 * Methods throw a `KvorumError`: `bad-request` for an unknown node or client, and `closed` after `close`.
 */
export interface TestCluster extends AsyncDisposable {
  /** A connected client. */
  readonly client: Client;
  /** The numbers of the nodes, from 1. They match `served.node` in results. */
  readonly nodes: readonly number[];
  /**
   * Connects another client, for instance for a second instance of the application. `close` closes it too.
   *
   * @returns A ready client.
   * @throws `unavailable` if no node answers within the client's timeout.
   */
  connect(options?: TestClientOptions): Promise<Client>;
  /**
   * Returns the node that leads the partition of a key or lock name. Waits for an election in progress.
   *
   * @throws `unavailable` if no leader answers within five seconds.
   */
  leaderOf(key: Bytes): Promise<number>;
  /**
   * Stops nodes as a power failure would. Their disks keep what was synced. A node that is down stays down.
   *
   * @throws `bad-request` if no node is given.
   */
  kill(...nodes: readonly number[]): void;
  /**
   * Starts nodes again from their disks. A running node is killed first.
   *
   * @throws `bad-request` if no node is given.
   */
  restart(...nodes: readonly number[]): void;
  /**
   * Splits the network into sides that cannot reach each other, replacing any earlier split. The nodes that are not
   * listed form one more side. A client that is not listed reaches every node.
   *
   * @throws `bad-request` if no side is given, or a node or client is listed twice.
   * @example
   * ```ts
   * cluster.partition([1]); // cuts node 1 off from the other nodes
   * cluster.partition([client]); // cuts a client off from every node
   * cluster.partition([1, client], [2, 3]); // leaves a client with the minority
   * ```
   */
  partition(...sides: readonly (readonly (number | Client)[])[]): void;
  /** Ends the split of the network. Killed nodes stay down. */
  heal(): void;
  /** Closes the clients, stops the nodes and discards the data. Safe to call more than once. */
  close(): Promise<void>;
}
