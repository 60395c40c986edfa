import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

let cluster: TestCluster;
let api: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  api = await serveApi(cluster);
  await api.client.cluster.setQuota('q/', { bytes: 1000 });
});
afterAll(async () => {
  await api.close();
  await cluster.close();
});

const oversized = { headers: { 'content-length': 2 ** 30, 'content-type': 'application/json', connection: 'close' } };

it.each([
  ['quota', 507, 'PUT', '/v1/kv/q/k', { body: 'v'.repeat(2000) }],
  ['key-size', 413, 'GET', `/v1/kv/${'k'.repeat(5000)}`, {}],
  ['value-size', 413, 'PUT', '/v1/kv/k', oversized],
  ['request-size', 413, 'POST', '/v1/txn', oversized],
])('gives the reason %s with status %i', async (reason, status, method, path, sent) => {
  expect(await api.send(method, path, sent)).toMatchObject({ status, json: { code: 'too-large', reason } });
});
