/**
 * A cluster of real servers on loopback: open or secured, of any release, with or without spares.
 *
 * State: its nodes by place, the bootstrap node first and spares last.
 */
import type { Client, ConnectOptions } from '@kvorum/client';
import { connect } from '@kvorum/client';
import type { Address } from '@kvorum/common';
import { expect } from 'vitest';
import { copyData } from '../fixture.ts';
import type { Bench } from './bench.ts';
import { freePort } from './bench.ts';
import { HOST } from './platform.ts';
import type { Start } from './cluster-node.ts';
import { ClusterNode } from './cluster-node.ts';
import { until, WAIT_MS_MAX } from './deadline.ts';
import type { Release } from './release.ts';
import { SecurityDirectory } from './security-directory.ts';
import type { ServerProcess, Status } from './server-process.ts';
import { TestClient } from './test-client.ts';

/** What it has of `Start` applies to every start of every node. */
export interface ClusterOptions extends Start {
  /** Default: 12, so that a test covers two-phase commit. `default` leaves the choice to the servers. */
  readonly partitions?: number | 'default';
  /** Flags of the bootstrap node only. */
  readonly formation?: readonly string[];
  /** The nodes find each other by `--seeds`, not by `-s`. */
  readonly seeds?: boolean;
  /** The address under which others reach a founder. */
  readonly advertise?: (port: number, place: number) => string;
}

export class Cluster {
  readonly bench: Bench;
  readonly security: SecurityDirectory;
  readonly nodes: ClusterNode[];
  readonly #options: ClusterOptions;

  private constructor(bench: Bench, ports: readonly number[], options: ClusterOptions) {
    this.bench = bench;
    this.security = new SecurityDirectory(bench.directory('certs'));
    this.#options = options;
    this.nodes = ports.map((port, place) => new ClusterNode(this, port, founderFlags(ports, place, options), options));
  }

  /** Chooses ports and directories, and starts nothing. */
  static async plan(bench: Bench, size: number, options: ClusterOptions = {}): Promise<Cluster> {
    const ports: number[] = [];
    while (ports.length < size) ports.push(await freePort());
    return new Cluster(bench, ports, options);
  }

  /** Starts all nodes, after writing their certificates if they need any, and waits until they serve. */
  static async form(bench: Bench, size: number, options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.plan(bench, size, options);
    if ((options.mode ?? 'open') !== 'open') await cluster.security.init();
    cluster.startAll(size === 1 ? withoutListening(cluster.address(0), options) : {});
    await cluster.healthy();
    return cluster;
  }

  /** A stopped cluster with the same ports and a copy of the data. This one must be stopped too. */
  copyTo(bench: Bench): Cluster {
    const copy = new Cluster(bench, this.ports, this.#options);
    for (const [place, { directory }] of this.nodes.entries()) copyData(directory, copy.node(place).directory);
    return copy;
  }

  get addresses(): Address[] {
    return this.nodes.map(({ address }) => address);
  }

  get endpoints(): string[] {
    return this.nodes.map(({ endpoint }) => endpoint);
  }

  get ports(): number[] {
    return this.addresses.map(({ port }) => port);
  }

  /** The latest process of each node. */
  get servers(): ServerProcess[] {
    return this.nodes.map(({ server }) => server);
  }

  node(place: number): ClusterNode {
    const node = this.nodes[place];
    if (node === undefined) throw new Error(`no node ${place}`);
    return node;
  }

  server(place: number): ServerProcess {
    return this.node(place).server;
  }

  address(place: number): Address {
    return this.node(place).address;
  }

  start(place: number, start?: Start): ServerProcess {
    return this.node(place).start(start);
  }

  startAll(start?: Start): void {
    for (const node of this.nodes) node.start(start);
  }

  async endAll(signal: NodeJS.Signals): Promise<void> {
    await Promise.all(this.servers.map((server) => server.end(signal)));
  }

  /** One step of a rolling restart. */
  async restart(place: number, start?: Start): Promise<void> {
    expect(await this.server(place).end('SIGTERM')).toMatchObject({ code: 0 });
    this.start(place, start);
    await this.healthy();
  }

  /** Starts one more node, and waits until it is a spare. */
  async spare(contact: ClusterNode, start?: Start): Promise<ClusterNode> {
    const spare = new ClusterNode(this, await freePort(), ['-s', contact.endpoint], this.#options);
    this.nodes.push(spare);
    const server = spare.start(start);
    await until('spare', WAIT_MS_MAX, async () => (await server.status()).state === 'spare');
    return spare;
  }

  client(): TestClient {
    return new TestClient(this.bench, this.addresses);
  }

  /** A client of the library, which knows every node unless the options name `servers`. */
  async connect(options: ConnectOptions = {}, release?: Release): Promise<Client> {
    const client = await (release?.library.connect ?? connect)({ servers: this.endpoints, ...options });
    this.bench.atEnd(() => client.close());
    return client;
  }

  /** A client that uses TLS and this token. */
  connectWith(token: string): Promise<Client> {
    return this.connect({ tls: { caFile: this.security.file('ca.crt') }, token, timeoutMs: WAIT_MS_MAX / 2 });
  }

  statuses(): Promise<Status[]> {
    return Promise.all(this.servers.map((server) => server.status()));
  }

  /** Waits until every server sees all the others and a leader in each of its groups. */
  async healthy(): Promise<void> {
    const { servers } = this;
    await until('healthy cluster', WAIT_MS_MAX, async () => {
      // One at a time, because polling takes CPU time from servers that are starting.
      for (const server of servers) if (!(await server.healthy())) return false;
      return (await this.statuses()).every(seesAll);
    });
  }

  /** Waits until all members of each group have applied the same number of entries; only while nothing is written. */
  caughtUp(waitMs = WAIT_MS_MAX): Promise<Map<number, number[]>> {
    return until('equal applied indexes', waitMs, async () => {
      const applied = appliedIndexes(await this.statuses());
      const equal = [...applied.values()].every((indexes) => indexes.every((index) => index === indexes[0]));
      return equal && applied;
    });
  }

  /** Waits until the witness suspects the node. */
  async untilSuspected(node: ClusterNode, witness: ClusterNode): Promise<void> {
    await until('suspicion', WAIT_MS_MAX, async () => {
      const { nodes = [] } = await witness.server.status();
      return nodes.some((each) => each.address.endsWith(`:${node.address.port}`) && each.suspected);
    });
  }

  /** Waits until a node leads the group. */
  leaderOf(group: number): Promise<ClusterNode> {
    return until(`leader of group ${group}`, WAIT_MS_MAX, async () => {
      const statuses = await this.statuses();
      return this.nodes.find((_, place) =>
        statuses[place]?.groups.some((each) => each.group === group && each.leading),
      );
    });
  }
}

/** A lone node listens for members before it forms, unless the system has chosen its port. */
function withoutListening({ port }: Address, { program, seeds, nodeOptions = [] }: ClusterOptions): Start {
  if (program !== undefined || seeds === true) return {};
  const preload = new URL(`reserved-port.js?port=${port}`, import.meta.url);
  return { flags: ['-p', '0'], nodeOptions: [...nodeOptions, '--import', preload.href] };
}

function founderFlags(ports: readonly number[], place: number, options: ClusterOptions): string[] {
  const { partitions = 12, formation = [], seeds, advertise } = options;
  const endpoints = ports.map((port, at) => advertise?.(port, at) ?? `${HOST}:${port}`);
  const flags = seeds ? ['--seeds', endpoints.join()] : ['--cluster-size', `${ports.length}`];
  if (partitions !== 'default') flags.push('--partitions', `${partitions}`);
  if (advertise !== undefined) flags.push('--advertise', `${endpoints[place]}`);
  if (place === 0) flags.push(...formation);
  else if (!seeds) flags.push('-s', `${endpoints[0]}`);
  return flags;
}

function seesAll(status: Status): boolean {
  return status.state === 'member' && status.nodes?.every((node) => !node.suspected) === true;
}

/** Of each group, at each of its members. */
function appliedIndexes(statuses: readonly Status[]): Map<number, number[]> {
  const applied = new Map<number, number[]>();
  for (const { groups } of statuses) {
    for (const { group, appliedIndex } of groups) applied.set(group, [...(applied.get(group) ?? []), appliedIndex]);
  }
  return applied;
}

/** Fails when one of the servers is not the process it was, or when a normal put and get do not work. */
export async function expectServing(cluster: Cluster, client: TestClient): Promise<void> {
  for (const server of cluster.servers) {
    if (!server.alive) throw new Error(`process ${server.pid} has ended:\n${server.output}`);
  }
  await cluster.healthy();
  const stamp = `${performance.now()}`;
  const places = [...cluster.servers.keys()];
  await Promise.all(places.map((place) => client.put(`normal-${place}`, stamp)));
  for (const place of places) {
    const found = await client.get(`normal-${place}`);
    if (found?.value !== stamp) throw new Error(`a normal get gave ${found?.value}, not what was put`);
  }
}
