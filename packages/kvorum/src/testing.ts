/** A cluster in the process of an application's tests. */
export * from '@kvorum/testing/cluster';
