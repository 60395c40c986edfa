/** The Node.js side of the dashboard, for the server and the local cluster. */
export { busiestClients } from './busiest-clients.ts';
export type { ObservingNode } from './cluster-observer.ts';
export { ClusterObserver } from './cluster-observer.ts';
export { dashboardPage, isPageRequest, Page } from './page.ts';
export type {
  ClusterEvent,
  ClusterView,
  Election,
  GroupView,
  Health,
  latencyBoundMs,
  LatencyCounts,
  Moved,
  NodeReport,
  NodeView,
  Silence,
  Vitals,
} from './view/cluster-view.ts';
export type { RedisValueView, ViewerView } from './view/keys-view.ts';
