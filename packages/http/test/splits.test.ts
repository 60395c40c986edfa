/** Sessions and listings across a split. Each API stands for a node. */
import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it, onTestFinished } from 'vitest';
import type { Answer } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

const KEYS = Array.from({ length: 20 }, (_, at) => `key${at}`).sort();

const sessionOf = ({ headers }: Answer) => String(headers['kvorum-session']);

it('continues sessions and listings, also at a node that has not heard of the split', async () => {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  const [api, unaware] = [await serveApi(cluster), await serveApi(cluster)];
  onTestFinished(async () => {
    await Promise.all([api.close(), unaware.close()]);
    await cluster.close();
  });
  const putAll = async (body: string): Promise<string> => {
    const operations = KEYS.map((key) => ({ type: 'put', key, value: body }));
    return sessionOf(await api.send('POST', '/v1/txn', { json: { operations } }));
  };
  const readAll = (at: typeof api, after: string) =>
    Promise.all(KEYS.map(async (key) => (await at.send('GET', `/v1/kv/${key}?level=session&after=${after}`)).text));
  const list = async (query: string) =>
    (await api.send('GET', `/v1/kv?${query}`)).json as { entries: { key: string }[]; next?: string };

  const before = await putAll('before');
  const first = await list('limit=7');
  await api.client.cluster.change({ type: 'partitions', count: 4 });

  expect(await readAll(api, before)).toEqual(KEYS.map(() => 'before'));
  expect(await readAll(unaware, await putAll('after'))).toEqual(KEYS.map(() => 'after'));
  const rest = await list(`page=${first.next}`);
  expect([...first.entries, ...rest.entries].map(({ key }) => key)).toEqual(KEYS);
});
