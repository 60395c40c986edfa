/** A host of the private network with one node on it, which has the default timings. State: its latest process. */
import type { Client } from '@kvorum/client';
import { connect } from '@kvorum/client';
import type { Bench } from '@kvorum/test-support/servers/bench';
import type { PrivateNetwork } from '@kvorum/test-support/servers/private-network';
import type { Ended } from '@kvorum/test-support/servers/release';
import { Release } from '@kvorum/test-support/servers/release';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import type { SlowDisk } from '@kvorum/test-support/servers/slow-disk';
import { slowDisk } from '@kvorum/test-support/servers/slow-disk';

const PORT = 25_678;
export const REDIS_PORT = 26_379;

export class Machine {
  readonly host: string;
  readonly endpoint: string;
  readonly directory: string;
  readonly disk: SlowDisk;
  server: ServerProcess;
  readonly #bench: Bench;
  readonly #network: PrivateNetwork;

  constructor(bench: Bench, network: PrivateNetwork, host: string) {
    this.#bench = bench;
    this.#network = network;
    this.host = host;
    this.endpoint = `${host}:${PORT}`;
    this.directory = bench.directory(host);
    this.disk = slowDisk(bench, host);
    this.server = this.#start();
  }

  startAgain(): void {
    this.server = this.#start();
  }

  /** A client with default settings and this node as its only seed. */
  connect(): Promise<Client> {
    return connect({ servers: [this.endpoint] });
  }

  kvorum(...args: string[]): Promise<Ended> {
    return Release.current.kvorum(...args, '-s', this.endpoint);
  }

  #start(): ServerProcess {
    const seeds = this.#network.hosts.map((host) => `${host}:${PORT}`);
    return this.#bench.startWith(
      { wrapper: [...this.#network.wrapperOf(this.host), ...this.disk.wrapper] },
      ...[
        '--host',
        this.host,
        '--insecure',
        '--port',
        `${PORT}`,
        '--seeds',
        seeds.join(),
        '--data-dir',
        this.directory,
      ],
      ...['--redis-port', `${REDIS_PORT}`, '--redis-failover'],
      // Every victim must lead some partitions.
      ...['--partitions', '12'],
    );
  }
}

/** What faults and activities act on. */
export interface Site {
  readonly bench: Bench;
  readonly network: PrivateNetwork;
  readonly victim: Machine;
  readonly others: readonly [Machine, Machine];
}
