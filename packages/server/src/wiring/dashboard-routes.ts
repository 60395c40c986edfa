/**
 * The dashboard's rows in the route table. The page needs no token; its data needs one of any role.
 */
import type { IncomingMessage } from 'node:http';
import type { ObservingNode } from '@kvorum/dashboard';
import { busiestClients, ClusterObserver, dashboardPage } from '@kvorum/dashboard';
import type { Route } from '@kvorum/http';
import { route } from '@kvorum/http';
import { seesQuota } from '../core/node/access/visible-quotas.ts';

export interface Viewer {
  readonly isReadOnly: boolean;
  readonly prefixes: readonly Uint8Array[];
}

/** The page reads its files as the server starts. */
const page = dashboardPage();

export function dashboardRoutes(node: ObservingNode, viewerOf: (request: IncomingMessage) => Viewer): Route[] {
  const observer = new ClusterObserver();
  const pageAt = (path: string, id: string): Route =>
    route({
      method: 'GET',
      path,
      id,
      summary: 'Open the dashboard',
      isPublic: true,
      responses: { 200: { description: 'A file of the page.' }, 302: { description: 'The page is at `/ui/`.' } },
      handle: ({ request, response }) => {
        page.serve(request, response);
        return Promise.resolve(undefined);
      },
    });
  return [
    pageAt('/', 'root'),
    pageAt('/ui', 'dashboard'),
    pageAt('/ui/{file*}', 'dashboardFile'),
    route({
      method: 'GET',
      path: '/ui/api/cluster',
      id: 'clusterView',
      summary: 'Describe the cluster as this node sees it',
      responses: { 200: { description: 'A `ClusterView`.', contentType: 'application/json' } },
      handle: async ({ client, request }) => {
        const { isReadOnly, prefixes } = viewerOf(request);
        return {
          status: 200,
          // The read-only flag goes in a header, because viewers share bodies.
          headers: { 'content-type': 'application/json', 'kvorum-read-only': String(isReadOnly) },
          body: await observer.view(node, client, (prefix) => seesQuota(prefixes, prefix)),
        };
      },
    }),
    route({
      method: 'GET',
      path: '/ui/api/clients',
      id: 'clientsView',
      summary: 'List the busiest clients that the token may see',
      responses: { 200: { description: 'A `ClientsView`.', contentType: 'application/json' } },
      handle: async ({ client }) => ({
        status: 200,
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(await busiestClients(client)),
      }),
    }),
  ];
}
