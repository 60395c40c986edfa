/**
 * Answers the routes of protocol.ts. Invariant: the token is checked first, so a caller without it learns nothing.
 */
import { timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { LocalCluster } from '../local-cluster.ts';
import type { Controls } from './controls.ts';
import { NODE_ACTIONS, TOKEN_HEADER } from './protocol.ts';
import { sendJson } from './send-json.ts';

export interface ControlContext {
  readonly token: string;
  readonly cluster: LocalCluster;
  readonly controls: Controls;
}

interface Route {
  readonly method: 'GET' | 'POST';
  readonly run?: () => Promise<void>;
}

export async function answerControl(
  request: IncomingMessage,
  response: ServerResponse,
  context: ControlContext,
): Promise<void> {
  if (!hasToken(request, context.token)) {
    const error = 'the control token is missing or wrong; open the link that "kvorum local" printed';
    return sendJson(response, 403, { error });
  }
  const route = routesOf(context).get(request.url ?? '');
  if (route === undefined) return sendJson(response, 404, { error: 'no such node or action' });
  if (request.method !== route.method)
    return sendJson(response.setHeader('Allow', route.method), 405, { error: `use ${route.method}` });
  try {
    await route.run?.();
    sendJson(response, 200, context.controls.state);
  } catch (error) {
    sendJson(response, 409, { error: (error as Error).message });
  }
}

function hasToken(request: IncomingMessage, token: string): boolean {
  const given = Buffer.from(String(request.headers[TOKEN_HEADER] ?? ''));
  const expected = Buffer.from(token);
  return given.length === expected.length && timingSafeEqual(given, expected);
}

function routesOf({ cluster, controls }: ControlContext): Map<string, Route> {
  const routes = new Map<string, Route>([
    ['/control/state', { method: 'GET' }],
    ['/control/nodes', { method: 'POST', run: () => controls.addNode() }],
    ['/control/load/start', { method: 'POST', run: () => controls.startLoad() }],
    ['/control/load/stop', { method: 'POST', run: () => controls.stopLoad() }],
  ]);
  for (const server of cluster.servers) {
    for (const action of NODE_ACTIONS)
      routes.set(`/control/nodes/${server.name}/${action}`, {
        method: 'POST',
        run: () => controls.act(server, action),
      });
  }
  return routes;
}
