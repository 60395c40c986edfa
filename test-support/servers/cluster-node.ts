/**
 * A node of a test cluster, and the commands that an operator runs against it.
 *
 * State: its latest process. The port, the data directory and the flags stay the same over restarts.
 */
import type { Client, ConnectOptions } from '@kvorum/client';
import { connect } from '@kvorum/client';
import type { Address, Layout, Role } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import { expect } from 'vitest';
import { HOST } from './platform.ts';
import type { Bench } from './bench.ts';
import { until, WAIT_MS_MAX } from './deadline.ts';
import type { Ended } from './release.ts';
import { outputOf, Release } from './release.ts';
import type { SecurityDirectory } from './security-directory.ts';
import type { Launch, ServerProcess } from './server-process.ts';

export type Mode = 'open' | 'transitional' | 'secured';

export interface Start extends Omit<Launch, 'security'> {
  /** They come last, so they override the node's own. */
  readonly flags?: readonly string[];
  /** Default: open. */
  readonly mode?: Mode;
}

/** The part of a cluster that its nodes use. */
interface NodeHost {
  readonly bench: Bench;
  readonly security: SecurityDirectory;
  connect(options: ConnectOptions, release?: Release): Promise<Client>;
}

export class ClusterNode {
  readonly address: Address;
  /** The address as `host:port`. */
  readonly endpoint: string;
  readonly directory: string;
  readonly #cluster: NodeHost;
  readonly #flags: readonly string[];
  readonly #defaults: Start;
  #server: ServerProcess | undefined;

  constructor(cluster: NodeHost, port: number, flags: readonly string[], defaults: Start) {
    this.address = { host: HOST, port };
    this.endpoint = formatAddress(this.address);
    this.directory = cluster.bench.directory(`node-${port}`);
    this.#cluster = cluster;
    this.#flags = ['-p', `${port}`, '--data-dir', this.directory, ...flags, ...(defaults.flags ?? [])];
    this.#defaults = defaults;
  }

  get server(): ServerProcess {
    if (this.#server === undefined) throw new Error(`${this.endpoint} has not been started`);
    return this.#server;
  }

  /** The argument applies to this start only. */
  start({ flags = [], ...start }: Start = {}): ServerProcess {
    const { bench, security } = this.#cluster;
    const { mode = 'open', ...launch } = { ...this.#defaults, ...start };
    const args = [...this.#flags];
    if (mode !== 'open') args.push('--security-dir', security.file(HOST));
    if (mode === 'transitional') args.push('--security-transition');
    this.#server = bench.startWith(mode === 'open' ? launch : { ...launch, security }, ...args, ...flags);
    return this.#server;
  }

  async kill(): Promise<void> {
    await this.server.end('SIGKILL');
  }

  /** A client with default settings and this node as its only seed. */
  connect(release?: Release): Promise<Client> {
    return this.#cluster.connect({ servers: [this.endpoint] }, release);
  }

  /** Runs a `kvorum` command against this node, with the admin token if the node takes one. */
  kvorum(...args: string[]): Promise<Ended> {
    return Release.current.kvorum(...args, '-s', this.endpoint, ...(this.server.security?.adminFlags ?? []));
  }

  /** Runs a change of `kvorum cluster` to its end, and fails unless it succeeds. */
  async change(...args: string[]): Promise<void> {
    await outputOf(this.kvorum('cluster', ...args, '--yes'));
  }

  /** Also writes the token to NAME.token in the security directory. */
  async createToken(name: string, role: Role): Promise<string> {
    const { security } = this.#cluster;
    await outputOf(this.kvorum('token', 'create', name, '--role', role, '--output', security.file(`${name}.token`)));
    return security.read(`${name}.token`).trim();
  }

  /** The layout that this node gives to a new client. */
  async layout(): Promise<Layout> {
    await using client = await connect({ servers: [this.endpoint] });
    if (client.layout === undefined) throw new Error(`${this.endpoint} has no layout`);
    return client.layout;
  }

  /** Waits for a layout with exactly these nodes and no change in progress. */
  settledOn(nodes: readonly ClusterNode[]): Promise<Layout> {
    const endpoints = nodes.map(({ endpoint }) => endpoint).sort();
    return until(`settled layout at ${this.endpoint}`, WAIT_MS_MAX, async () => {
      const layout = await this.layout();
      expect(layout.nodes.map(({ address }) => formatAddress(address)).sort()).toEqual(endpoints);
      return layout.goal === undefined && layout;
    });
  }
}
