/**
 * A cluster in the process of an application's tests. Start with {@link startTestCluster}.
 *
 * @module kvorum/testing
 */
export * from '@kvorum/testing/cluster';
