/** The preview of a revert of small values that large ones have replaced. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { afterAll, expect, it, vi } from 'vitest';
import { serveApi } from './support/test-api.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const api = await serveApi(cluster);
afterAll(async () => {
  await api.close();
  await cluster.close();
});

const KEYS = ['page/1', 'page/2', 'page/3', 'page/4', 'page/5', 'page/6'];
const BYTES = 900_000;
for (const key of KEYS) await cluster.client.put(key, '1');
const to = new Date();
await vi.waitUntil(() => Date.now() > to.getTime(), { interval: 1 });
for (const key of KEYS) await cluster.client.put(key, 'x'.repeat(BYTES));

it('lists every key with its current value in the library', async () => {
  const { keys } = await cluster.client.revertPrefix('page/', { to, dryRun: true });
  expect(keys.map(({ current }) => current?.length)).toEqual(KEYS.map(() => BYTES));
});

it(
  'lists every key over HTTP, and marks the current values that it omits after 4 MiB',
  { tags: 'release' },
  async () => {
    const { keys } = (await api.send('POST', `/v1/revert?prefix=page/&to=${to.toISOString()}&dryRun=true`)).json;
    expect(keys.pop()).toEqual({ action: 'restore', key: expect.any(String), value: '1', currentOmitted: true });
    expect(keys.map(({ current }) => current.length)).toEqual(KEYS.slice(1).map(() => BYTES));
  },
);
