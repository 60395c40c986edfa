export { startTestCluster } from './test-cluster.ts';
export type { TestClientOptions, TestCluster, TestClusterOptions } from './types.ts';
