/**
 * The HTTP API on a loopback port, over a cluster in this process.
 */
import { once } from 'node:events';
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Client } from '@kvorum/client';
import type { Limits, Timings } from '@kvorum/common';
import { settingsWith } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import type { TestCluster } from '@kvorum/testing/cluster';
import type { Route } from '../../src/index.ts';
import { HttpApi } from '../../src/index.ts';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly text: string;
  /** Undefined unless the body is JSON. */
  readonly json: unknown;
}

export interface Sent {
  readonly body?: string | Uint8Array;
  readonly json?: unknown;
  readonly headers?: OutgoingHttpHeaders;
}

export interface TestApi {
  /** The client of anonymous callers. */
  readonly client: Client;
  readonly port: number;
  /** Without a final slash. */
  readonly url: string;
  /** Unlike `fetch`, sends the path exactly as given. */
  send(method: string, path: string, sent?: Sent): Promise<Answer>;
  /** Leaves the cluster running. Throws if a handler threw an unexpected error. */
  close(): Promise<void>;
}

export interface TestApiOptions {
  /** Values of the Authorization header that each get a client. Any other caller is anonymous. */
  readonly credentials?: readonly string[];
  readonly account?: ClientAccount;
  readonly routes?: readonly Route[];
  readonly limits?: Partial<Limits>;
  readonly timings?: Partial<Timings>;
}

/** Each call stands for another node: it has a client of its own. */
export async function serveApi(cluster: TestCluster, options: TestApiOptions = {}): Promise<TestApi> {
  const { credentials = [], routes = [], limits = {}, timings } = options;
  const client = await cluster.connect();
  const clients = new Map<string, Client>();
  for (const credential of credentials) clients.set(credential, await cluster.connect());
  const errors: unknown[] = [];
  const api = new HttpApi({
    // The one client must outlive the test.
    settings: settingsWith({ limits, timings: { httpIdleMs: 3_600_000, ...timings } }),
    routes,
    authenticate: ({ headers: { authorization = '' } }) => ({
      id: clients.has(authorization) ? authorization : 'anonymous',
      account: options.account,
      connect: () => clients.get(authorization) ?? client,
    }),
    onError: (error) => errors.push(error),
  });
  const server = createServer((request, response) => api.serve(request, response));
  server.on('checkContinue', (request, response) => api.serve(request, response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    client,
    port,
    url: `http://127.0.0.1:${port}`,
    send: (method, path, sent) => send(port, method, path, sent),
    async close() {
      await api.close();
      server.close();
      server.closeAllConnections();
      if (errors.length > 0) throw new AggregateError(errors, `a handler threw: ${String(errors[0])}`);
    },
  };
}

function send(port: number, method: string, path: string, { body, json, headers = {} }: Sent = {}): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const outgoing = request({ host: '127.0.0.1', port, method, path, headers }, (response) => {
      const chunks: Buffer[] = [];
      response.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', reject);
      response.on('end', () => {
        const bytes = Buffer.concat(chunks);
        const text = bytes.toString();
        const isJson = response.headers['content-type'] === 'application/json' && text !== '';
        const parsed: unknown = isJson ? JSON.parse(text) : undefined;
        resolve({ status: response.statusCode ?? 0, headers: response.headers, bytes, text, json: parsed });
      });
    });
    outgoing.on('error', reject).end(json === undefined ? body : JSON.stringify(json));
  });
}
