/**
 * The route table of `/v1`.
 */
import type { Settings } from '@kvorum/common';
import { openApiRoute } from '../openapi.ts';
import type { Route } from '../route.ts';
import { counterRoutes } from './counters.ts';
import { duRoute } from './du.ts';
import { historyRoute } from './history.ts';
import { keyRoutes } from './keys.ts';
import { mgetRoute } from './mget.ts';
import { prefixRoutes } from './prefixes.ts';
import { revertPrefixRoute } from './revert-prefix.ts';
import { revertRoute } from './revert.ts';
import { transactionRoutes } from './transactions.ts';
import { ttlRoutes } from './ttl.ts';
import { leaseRoutes } from './leases.ts';
import { lockRoutes } from './locks.ts';
import { watchRoute } from './watch.ts';

export function apiRoutes(settings: Settings): Route[] {
  const routes = [
    ...keyRoutes,
    mgetRoute,
    ...prefixRoutes,
    duRoute,
    ...counterRoutes,
    ...ttlRoutes,
    ...transactionRoutes,
    ...leaseRoutes,
    ...lockRoutes,
    watchRoute(settings),
    historyRoute,
    revertRoute,
    revertPrefixRoute,
  ];
  return [...routes, openApiRoute(routes)];
}
