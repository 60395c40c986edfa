/**
 * Assembles the HTTP API of a node. A server with --no-http-api does not load this file.
 */
import type { IncomingMessage } from 'node:http';
import type { ObservingNode } from '@kvorum/dashboard';
import type { Counter, Logger, Metrics, Settings } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Route } from '@kvorum/http';
import { HttpApi } from '@kvorum/http';
import type { DialingNode } from '../adapters/http/caller-dialer.ts';
import type { Admit } from '../adapters/http/api-mount.ts';
import { callerOf } from './callers.ts';
import type { Node } from '../core/index.ts';
import type { Viewer } from './dashboard-routes.ts';
import { dashboardRoutes } from './dashboard-routes.ts';
import { keyBrowserRoutes } from './key-browser-routes.ts';

export interface NodeApiComponents extends DialingNode {
  readonly node: DialingNode['node'] & ObservingNode & Pick<Node, 'isReadOnly' | 'tokenOf'>;
  readonly settings: Settings;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export function createNodeApi(components: NodeApiComponents, admit: Admit): HttpApi {
  const { settings, logger } = components;
  const viewerOf = (request: IncomingMessage): Viewer => {
    const admitted = admit(request);
    if ('status' in admitted) throw new KvorumError('unauthenticated', admitted.reason);
    const { credential } = admitted.claim;
    return {
      isReadOnly: components.node.isReadOnly(credential),
      prefixes: components.node.tokenOf(credential)?.prefixes ?? [],
    };
  };
  return new HttpApi({
    settings,
    routes: [...dashboardRoutes(components.node, viewerOf), ...keyBrowserRoutes(viewerOf)],
    authenticate: (request) => {
      const admitted = admit(request);
      if ('status' in admitted) return admitted;
      return callerOf(components, admitted.claim.credential, request.headers.authorization, admitted);
    },
    onAnswered: requestCounter(components.metrics),
    onError: (error) => {
      const cause = error instanceof Error ? error.stack : String(error);
      logger.error(`an HTTP request failed unexpectedly: ${cause}`, { event: 'http.failed' });
    },
  });
}

/** Counts requests by route and status. It caches the counters, because a lookup by labels per request is too slow. */
function requestCounter(metrics: Metrics): (route: Route | undefined, status: number) => void {
  const byRoute = new Map<Route | undefined, Map<number, Counter>>();
  return (route, status) => {
    const byStatus = byRoute.get(route) ?? new Map<number, Counter>();
    let counter = byStatus.get(status);
    if (counter === undefined) {
      counter = metrics.counter('http_requests_total', { route: route?.id ?? 'none', status: String(status) });
      byStatus.set(status, counter);
      byRoute.set(route, byStatus);
    }
    counter.add(1);
  };
}
