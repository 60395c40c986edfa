/** Kvorum servers on loopback, with their data in a temporary directory. A server is known by its index, from 0. */
import { readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from '@kvorum/client';
import { initDirectory } from '@kvorum/security';
import { until } from './load.js';
import { freePorts, HOST, removeDirectory, startProcess, stopProcesses, temporaryDirectory } from './processes.js';
import { sum } from './statistics.js';

export const THIS_CHECKOUT = path.join(import.meta.dirname, '../..');
/** The series of all elections except leadership transfers. */
export const ELECTIONS = 'elections_started_total{cause="(?!asked).*"}';

export function programOf(checkout = THIS_CHECKOUT) {
  return path.join(checkout, 'packages/kvorum/bin/kvorum.js');
}

export class Cluster {
  directory = temporaryDirectory();
  processes = [];
  /** Of the founders, and then of the spares. */
  ports;
  addresses;
  /** The indexes of the founders. */
  founders;
  /** The options of `connect`; in a secured cluster, with the admin's token. */
  access;
  #options;
  #clients = [];

  static async start(options) {
    return (await Cluster.plan(options)).form();
  }

  /**
   * Chooses the addresses and starts nothing. `flags` are further flags of the founders and `commonFlags` of all
   * servers, `secured` turns on TLS and tokens, `checkout` has the program, and `environmentOf(index)` returns further
   * environment variables of a server. Without `partitions`, the cluster has the default shape of its release.
   */
  static async plan({
    nodes = 3,
    spares = 0,
    partitions,
    flags = [],
    commonFlags = [],
    secured,
    checkout,
    environmentOf,
  } = {}) {
    const cluster = new Cluster();
    cluster.ports = await freePorts(nodes + spares);
    cluster.addresses = cluster.ports.map((port) => `${HOST}:${port}`);
    cluster.founders = [...Array(nodes).keys()];
    cluster.access = { servers: cluster.addresses.slice(0, nodes) };
    const founderFlags = ['--cluster-size', nodes, ...flags];
    if (partitions !== undefined) founderFlags.push('--partitions', partitions);
    const securityFlags = secured ? await cluster.#secure() : [];
    cluster.#options = { founderFlags, commonFlags: [...commonFlags, ...securityFlags], checkout, environmentOf };
    return cluster;
  }

  get pids() {
    return this.processes.map(({ pid }) => pid);
  }

  directoryOf(index) {
    return path.join(this.directory, `${index}`);
  }

  /** Starts the founders, and resolves to the cluster once all are healthy. */
  async form() {
    await Promise.all(this.founders.map((index) => this.launch(index, '/healthz')));
    return this;
  }

  /** Starts or restarts a server, and resolves once it passes the probe. */
  launch(index, probe, flags = []) {
    const { founderFlags, commonFlags, checkout, environmentOf } = this.#options;
    const args = ['-p', this.ports[index], '--data-dir', this.directoryOf(index), '--log-level', 'error'];
    args.push(...flags);
    if (index > 0) args.push('-s', this.addresses[0]);
    if (this.founders.includes(index)) args.push(...founderFlags);
    this.processes[index] = startProcess(process.execPath, [programOf(checkout), 'server', ...args, ...commonFlags], {
      // The IPC channel ends the server even if the benchmark is killed.
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      env: { ...process.env, ...environmentOf?.(index) },
    });
    return until(`${probe} of server ${index}`, () => this.get(index, probe));
  }

  kill(index, signal) {
    return stopProcesses([this.processes[index]], signal);
  }

  /** The client is closed with the cluster. */
  async connect(options) {
    const client = await connect({ ...this.access, ...options });
    this.#clients.push(client);
    return client;
  }

  /** Returns the body of a route, and rejects unless the status is 200. */
  get(index, route) {
    const { tls, token } = this.access;
    const url = `${tls ? 'https' : 'http'}://${this.addresses[index]}${route}`;
    const options = { ...tls, agent: false, headers: token ? { authorization: `Bearer ${token}` } : {} };
    return new Promise((resolve, reject) => {
      const answer = (response) => {
        if (response.statusCode === 200) resolve(text(response));
        else reject(new Error(`${url} has status ${response.resume().statusCode}`));
      };
      (tls ? https : http).get(url, options, answer).on('error', reject);
    });
  }

  untilHealthy() {
    return until('a healthy cluster', () => Promise.all(this.founders.map((index) => this.get(index, '/healthz'))));
  }

  async status(index) {
    return JSON.parse(await this.get(index, '/status'));
  }

  /** How many groups each founder leads. */
  leaderships() {
    const count = async (index) => (await this.status(index)).groups.filter(({ leading }) => leading).length;
    return Promise.all(this.founders.map(count));
  }

  /**
   * Scrapes the servers. Returns a function that sums all series whose name and labels match a pattern, without
   * `kvorum_`.
   */
  async metrics(indexes = this.founders) {
    const pages = (await Promise.all(indexes.map((index) => this.get(index, '/metrics')))).join('\n');
    const seriesOf = (pattern) => [...pages.matchAll(new RegExp(`^kvorum_${pattern} (.*)$`, 'gm'))];
    return (pattern) => sum(seriesOf(pattern).map(([, value]) => Number(value)));
  }

  async stop(signal) {
    await Promise.all(this.#clients.map((client) => client.close()));
    await stopProcesses(this.processes, signal);
    removeDirectory(this.directory);
  }

  /** Creates certificates and the admin's token. Returns the flags of a server. */
  async #secure() {
    const directory = path.join(this.directory, 'security');
    await initDirectory(directory, { hosts: [HOST] });
    const read = (name) => readFileSync(path.join(directory, name), 'utf8');
    Object.assign(this.access, { tls: { ca: read('ca.crt') }, token: read('admin.token').trim() });
    return ['--security-dir', path.join(directory, HOST)];
  }
}
