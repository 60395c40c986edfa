/** Usage and quotas, against a cluster in this process. */
import { once } from 'node:events';
import { KvorumError } from '@kvorum/client';
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import type { TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

let cluster: TestCluster;
let api: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  api = await serveApi(cluster, { limits: { httpListingsMax: 1 } });
  for (const key of ['a/x.1', 'a/yy-2', 'b:1', Uint8Array.of(0xfe)]) await api.client.put(key, 'v');
});
afterEach(() => vi.restoreAllMocks());
afterAll(async () => {
  await api.close();
  await cluster.close();
});

const du = (query: string) => api.send('GET', `/v1/du?${query}`);

it('lists the largest segments, and sums the others', async () => {
  expect((await du('limit=2')).json).toEqual({
    keys: 4,
    bytes: 19,
    entries: [
      { name: 'a/', database: 0, keys: 2, bytes: 13 },
      { name: 'b:', database: 0, keys: 1, bytes: 4 },
    ],
    others: { keys: 1, bytes: 2, entries: 1 },
    isEstimate: false,
  });
});

it.each([
  ['prefix=a/&separator=.&separator=-', [{ name: 'a/yy-' }, { name: 'a/x.' }]],
  ['prefix=%fe', [{ nameBase64: '/g==' }]],
  ['prefix=none&timeout=1m', []],
])('lists the segments that match the query %s', async (query, entries) => {
  expect((await du(query)).json).toMatchObject({ entries });
});

it.each(['limit=0', 'limit=1001', 'separator=', 'depth=2'])('refuses %s', async (query) => {
  const { status, text } = await du(query);
  expect([status, text]).toEqual([400, expect.stringContaining(query.replace(/=.*/, ''))]);
});

it('answers 503 to a second request while one runs, and cancels the first when its caller disconnects', async () => {
  const started = vi.spyOn(api.client, 'du').mockImplementationOnce(async (options) => {
    await once(options?.signal as AbortSignal, 'abort');
    throw new KvorumError('cancelled', 'cancelled');
  });
  const caller = new AbortController();
  const first = fetch(`${api.url}/v1/du`, { signal: caller.signal });
  await expect.poll(() => started).toHaveBeenCalled();
  expect(await du('timeout=1ms')).toMatchObject({ status: 503, json: { code: 'busy' } });
  caller.abort();
  await expect(first).rejects.toThrow();
  expect((await du('')).status).toBe(200);
});

it('answers 507 to a write beyond a quota', async () => {
  await api.client.cluster.setQuota('full/', { keys: 0 });
  expect(await api.send('PUT', '/v1/kv/full/1', { body: 'v' })).toMatchObject({
    status: 507,
    json: { outcome: 'not-applied', error: expect.stringContaining('full/') as string },
  });
});
