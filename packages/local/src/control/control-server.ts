/**
 * The web server of `kvorum local`, on a loopback port of its own so that it outlives any node. It serves the dashboard
 * with the control panel, answers `/control/*`, and forwards the data routes to a live node.
 *
 * State: the token, which exists only in memory and in the link. Invariant: every request passes a node's Host and
 * Origin check.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Client } from '@kvorum/client';
import { isPageRequest } from '@kvorum/dashboard';
import { refusalByOrigin } from '@kvorum/server';
import { controlPage } from '../control-page.ts';
import type { LocalCluster } from '../local-cluster.ts';
import { HOST } from '../ports.ts';
import { answerControl } from './control-routes.ts';
import { Controls } from './controls.ts';
import { LiveNode } from './live-node.ts';
import { TOKEN_PARAMETER } from './protocol.ts';
import { proxy } from './proxy.ts';
import { sendJson } from './send-json.ts';

const TOKEN_BYTES = 16;
const CONNECTIONS_MAX = 256;
const REQUEST_TIMEOUT_MS = 30_000;
const NO_NAMES = new Set<string>();
const DATA_ROUTE = /^\/(?:v1|ui\/api)\//;

export interface ControlServer {
  /** Contains the token. */
  readonly link: string;
  /** Also stops the load. The cluster and the client stay open. */
  close(): Promise<void>;
}

export async function startControlServer(cluster: LocalCluster, client: Client): Promise<ControlServer> {
  const token = randomBytes(TOKEN_BYTES).toString('hex');
  const page = controlPage();
  const liveNode = new LiveNode(cluster);
  const controls = new Controls(cluster, client, liveNode);

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', url: target = '', headersDistinct } = request;
    const { host: hosts = [], origin: origins = [] } = headersDistinct;
    const refusal = refusalByOrigin({ method, target, hosts, origins, upgrade: false }, NO_NAMES);
    if (refusal !== undefined) {
      // A node's remedy for an unknown host name is a flag that `kvorum local` does not have.
      const error = refusal.status === 421 ? `unknown host name; use ${HOST} or localhost` : refusal.reason;
      sendJson(response, refusal.status, { error });
    } else if (target.startsWith('/control/')) await answerControl(request, response, { token, cluster, controls });
    else if (DATA_ROUTE.test(target)) await proxy(request, response, liveNode);
    else if (isPageRequest(request)) page.serve(request, response);
    else sendJson(response, 404, { error: 'no such page; the dashboard is at /ui/' });
  }

  const server = createServer({ requestTimeout: REQUEST_TIMEOUT_MS }, (request, response) => {
    answer(request, response).catch(() => response.destroy());
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen({ host: HOST, port: 0, exclusive: true }), 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    link: `http://${HOST}:${port}/ui/#${TOKEN_PARAMETER}=${token}`,
    close: () => {
      server.close();
      server.closeAllConnections();
      return controls.close();
    },
  };
}
