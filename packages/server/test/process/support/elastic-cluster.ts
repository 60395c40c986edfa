/**
 * A cluster of real servers that a test resizes with `kvorum cluster`, as an operator would.
 *
 * State: every server that was ever started. Each keeps its port, directory and flags over restarts.
 */
import type { Client } from '@kvorum/client';
import { connect } from '@kvorum/client';
import type { Layout } from '@kvorum/common';
import { expect, onTestFailed } from 'vitest';
import type { Bench } from './bench.ts';
import { freePort } from './bench.ts';
import { until } from './deadline.ts';
import { Release } from './release.ts';
import type { ServerProcess } from './server-process.ts';

/** The bound on every wait. It is generous, because the machine may be busy. */
export const WAIT_MS_MAX = 60_000;
const PARTITIONS = 3;
const LOG_LINES_SHOWN = 40;

export class Server {
  readonly address: string;
  readonly directory: string;
  /** The process that was started last. */
  process: ServerProcess;
  readonly #launch: (release: Release) => ServerProcess;

  constructor(bench: Bench, port: number, flags: readonly string[], release: Release) {
    this.address = `127.0.0.1:${port}`;
    this.directory = bench.directory(`node-${port}`);
    this.#launch = ({ server }) => bench.startScript(server, '-p', `${port}`, '--data-dir', this.directory, ...flags);
    this.process = this.#launch(release);
  }

  /** Starts the current release with the same flags. The previous process must have ended. */
  restart(): void {
    this.process = this.#launch(Release.current);
  }

  async kill(): Promise<void> {
    await this.process.end('SIGKILL');
  }

  async healthy(): Promise<void> {
    await until(`healthy server at ${this.address}`, WAIT_MS_MAX, () => this.process.healthy());
  }

  /** Runs `kvorum cluster` against this server. */
  admin(...args: string[]): Promise<{ status: unknown; output: string }> {
    return Release.current.kvorum('cluster', ...args, '-s', this.address);
  }

  /** Runs a change to its end, and fails unless it succeeds. */
  async change(...args: string[]): Promise<void> {
    const { status, output } = await this.admin(...args, '--yes');
    expect(status, `kvorum cluster ${args.join(' ')}:\n${output}`).toBe(0);
  }

  /** The layout that this server gives to a new client. */
  async layout(): Promise<Layout> {
    await using client = await connect({ servers: [this.address] });
    if (client.layout === undefined) throw new Error(`${this.address} has no layout`);
    return client.layout;
  }

  /** Waits for a layout with exactly these nodes and no change in progress. */
  async settledOn(nodes: readonly Server[]): Promise<Layout> {
    const ports = nodes.map(({ address }) => address).sort();
    return until(`settled layout at ${this.address}`, WAIT_MS_MAX, async () => {
      const layout = await this.layout();
      expect(layout.nodes.map(({ address }) => `${address.host}:${address.port}`).sort()).toEqual(ports);
      return layout.goal === undefined && layout;
    });
  }
}

export class ElasticCluster {
  readonly bench: Bench;
  readonly #flags: readonly string[];
  readonly #servers: Server[] = [];

  /** Every server gets the `flags`. If the test fails, the end of each server's log is printed. */
  constructor(bench: Bench, ...flags: string[]) {
    this.bench = bench;
    this.#flags = flags;
    onTestFailed(() => {
      for (const server of this.#servers)
        process.stdout.write(`\n${server.address}:\n${server.process.raw.slice(-LOG_LINES_SHOWN).join('\n')}\n`);
    });
  }

  async foundAlone(release = Release.current): Promise<Server> {
    const founder = await this.#start(['--cluster-size', '1', '--partitions', `${PARTITIONS}`], release);
    await founder.healthy();
    return founder;
  }

  /** The first one is the bootstrap node. */
  async foundThree(): Promise<[Server, Server, Server]> {
    const first = await this.#start(['--partitions', `${PARTITIONS}`]);
    const join = () => this.#start(['-s', first.address]);
    const founders: [Server, Server, Server] = [first, await join(), await join()];
    for (const founder of founders) await founder.healthy();
    return founders;
  }

  /** Starts a server and waits until it is a spare. */
  spare(contact: Server, ...flags: string[]): Promise<Server> {
    return this.spareOf(Release.current, contact, ...flags);
  }

  async spareOf(release: Release, contact: Server, ...flags: string[]): Promise<Server> {
    const spare = await this.#start(['-s', contact.address, ...flags], release);
    await until('spare', WAIT_MS_MAX, async () => (await spare.process.status()).state === 'spare');
    return spare;
  }

  /** A client with default settings and a single seed, of this checkout unless a release is given. */
  async connect(seed: Server, release?: Release): Promise<Client> {
    const client = await (release?.library.connect ?? connect)({ servers: [seed.address] });
    this.bench.atEnd(() => client.close());
    return client;
  }

  async #start(flags: readonly string[], release = Release.current): Promise<Server> {
    const server = new Server(this.bench, await freePort(), [...this.#flags, ...flags], release);
    this.#servers.push(server);
    return server;
  }
}
