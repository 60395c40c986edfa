/**
 * Real servers with a security directory that `kvorum security init` wrote, operated through the `kvorum` program as the docs describe.
 *
 * State: the latest process of each port. A server keeps its port and data directory over restarts; its security flags may change.
 */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { request } from 'node:https';
import path from 'node:path';
import type { TLSSocket } from 'node:tls';
import type { Client, ConnectOptions } from '@kvorum/client';
import { connect } from '@kvorum/client';
import type { Role } from '@kvorum/common';
import { expect } from 'vitest';
import type { Bench } from './bench.ts';
import { freePort } from './bench.ts';
import { until } from './deadline.ts';
import { WAIT_MS_MAX } from './elastic-cluster.ts';
import { Release } from './release.ts';
import type { ServerProcess, Status } from './server-process.ts';

export const HOST = '127.0.0.1';
const PARTITIONS = 3;
const LOG_LINES_SHOWN = 20;

export type Mode = 'open' | 'transitional' | 'secured';

/** What a request presents: headers, and a client certificate in PEM. */
export interface Caller {
  /** Default: GET. */
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly cert?: string;
  readonly key?: string;
}

export interface Answer {
  /** 101 for an accepted upgrade. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  /** The fingerprint of the server's certificate. */
  readonly fingerprint: string;
}

export const bearer = (token: string): Caller => ({ headers: { authorization: `Bearer ${token}` } });

export class SecuredCluster {
  readonly bench: Bench;
  /** The first one is the bootstrap node's. */
  readonly ports: number[] = [];
  readonly #servers = new Map<number, ServerProcess>();
  readonly #modes = new Map<number, Mode>();

  constructor(bench: Bench) {
    this.bench = bench;
  }

  /** The end of each server's log, for the message of a failure. */
  get logs(): string {
    return [...this.#servers]
      .map(([port, { raw }]) => `${port}:\n${raw.slice(-LOG_LINES_SHOWN).join('\n')}`)
      .join('\n');
  }

  /** Writes the security directory, and bootstraps a cluster. */
  async form(size: number, mode: Mode): Promise<void> {
    await this.security('init', '--hosts', HOST);
    while (this.ports.length < size) this.ports.push(await freePort());
    for (const port of this.ports) this.start(port, mode, '--cluster-size', `${size}`);
    await this.healthy();
  }

  /** The path of a file in the security directory. */
  file(...names: string[]): string {
    return path.join(this.bench.directory('certs'), ...names);
  }

  read(...names: string[]): string {
    return readFileSync(this.file(...names), 'utf8');
  }

  get adminToken(): string {
    return this.read('admin.token').trim();
  }

  get nodeCertificate(): Caller {
    return { cert: this.read(HOST, 'node.crt'), key: this.read(HOST, 'node.key') };
  }

  get addresses(): string[] {
    return this.ports.map((port) => `${HOST}:${port}`);
  }

  server(port: number): ServerProcess {
    const server = this.#servers.get(port);
    if (server === undefined) throw new Error(`no server on port ${port}`);
    return server;
  }

  start(port: number, mode: Mode, ...flags: string[]): ServerProcess {
    const [first = port] = this.ports;
    const server = this.bench.start(
      ...['-p', `${port}`, '--data-dir', this.bench.directory(`node-${port}`)],
      ...(port === first ? ['--partitions', `${PARTITIONS}`] : ['-s', `${HOST}:${first}`]),
      ...(mode === 'open' ? [] : ['--security-dir', this.file(HOST)]),
      ...(mode === 'transitional' ? ['--security-transition'] : []),
      ...flags,
    );
    this.#servers.set(port, server);
    this.#modes.set(port, mode);
    return server;
  }

  /** One step of a rolling restart. */
  async restart(port: number, mode: Mode): Promise<void> {
    expect(await this.server(port).end('SIGTERM')).toMatchObject({ code: 0 });
    this.start(port, mode);
    await this.healthy();
  }

  /** Waits until every server has a leader in each of its groups, and suspects no peer. */
  async healthy(): Promise<void> {
    for (const port of this.ports) {
      const server = this.server(port);
      await until(`healthy server on port ${port}`, WAIT_MS_MAX, async () => {
        const isHealthy =
          this.#modes.get(port) === 'open'
            ? await server.healthy()
            : (await this.https(port, '/healthz')).status === 200;
        return isHealthy && (await this.status(port)).nodes?.every(({ suspected }) => !suspected);
      }).catch((cause: unknown) => {
        throw new Error(`the server on port ${port} is not healthy\n${this.logs}`, { cause });
      });
    }
  }

  async status(port: number): Promise<Status> {
    if (this.#modes.get(port) === 'open') return this.server(port).status();
    const { status, body } = await this.https(port, '/status', bearer(this.adminToken));
    expect(status, body).toBe(200);
    return JSON.parse(body) as Status;
  }

  /** Sends SIGHUP to every server, and waits until each has reloaded and presents the certificate that is on disk. */
  async reload(): Promise<void> {
    const { fingerprint256 } = new X509Certificate(this.read(HOST, 'node.crt'));
    for (const port of this.ports) {
      const server = this.server(port);
      const reloads = (): number => server.lines.filter(({ message }) => /^reloaded/.test(message)).length;
      const before = reloads();
      server.signal('SIGHUP');
      await until(`reload on port ${port}`, WAIT_MS_MAX, () => reloads() > before);
      expect(await this.https(port, '/livez')).toMatchObject({ fingerprint: fingerprint256 });
    }
  }

  /** Runs a subcommand of `kvorum security` on the security directory. */
  security(command: string, ...flags: string[]): Promise<string> {
    return succeed('security', command, this.file(), ...flags);
  }

  /** Runs a `kvorum` command against the first server, with the admin token. */
  admin(...args: string[]): Promise<string> {
    const [seed = ''] = this.addresses;
    return succeed(...args, '-s', seed, '--ca-file', this.file('ca.crt'), '--token-file', this.file('admin.token'));
  }

  async createToken(name: string, role: Role): Promise<string> {
    await this.admin('token', 'create', name, '--role', role, '--output', this.file(`${name}.token`));
    return this.read(`${name}.token`).trim();
  }

  /** A client that uses TLS and this token. */
  connect(token: string): Promise<Client> {
    return this.#connect({ servers: this.addresses, tls: { caFile: this.file('ca.crt') }, token });
  }

  connectPlain(release?: Release): Promise<Client> {
    return this.#connect({ servers: this.addresses }, release);
  }

  /** One request on a connection of its own. The server's certificate is verified. */
  https(port: number, route: string, caller: Caller = {}): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const options = { host: HOST, port, path: route, ca: this.read('ca.crt'), agent: false, ...caller };
      const sent = request({ ...options, signal: AbortSignal.timeout(WAIT_MS_MAX) }, (response) => {
        const { fingerprint256: fingerprint } = (response.socket as TLSSocket).getPeerCertificate();
        const { statusCode: status = 0, headers } = response;
        response.toArray().then((chunks) => resolve({ status, headers, body: chunks.join(''), fingerprint }), reject);
      });
      sent.on('upgrade', ({ headers }, socket) => {
        socket.destroy();
        resolve({ status: 101, headers, body: '', fingerprint: '' });
      });
      sent.on('error', reject).end();
    });
  }

  async #connect(options: ConnectOptions, release?: Release): Promise<Client> {
    const client = await (release?.library.connect ?? connect)({ ...options, timeoutMs: WAIT_MS_MAX / 2 });
    this.bench.atEnd(() => client.close());
    return client;
  }
}

async function succeed(...args: string[]): Promise<string> {
  const { status, output } = await Release.current.kvorum(...args);
  expect(status, `kvorum ${args.join(' ')}:\n${output}`).toBe(0);
  return output;
}
