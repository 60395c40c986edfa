/** Listings with a separator, and counts, against a cluster in this process. */
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { once } from 'node:events';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import type { TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

interface Listing {
  readonly entries: { key?: string }[];
  readonly folders: { prefix?: string; prefixBase64?: string }[];
  readonly next?: string;
}

let cluster: TestCluster;
let api: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ partitions: 3 });
  api = await serveApi(cluster);
  const odd = ['', '/x', 'a', 'a/', 'a//b', 'a/b', 'a0', 'b::c', 'é/x'].map((name) => `odd/${name}`);
  const many = Array.from({ length: 101 }, (_, at) => [`big/one/${at}`, `many/${at}/key`]).flat();
  const binary = [Uint8Array.of(0xff, 1), Uint8Array.of(0xff, 0xff)];
  await Promise.all([...odd, ...many, ...binary].map((key) => api.client.put(key, 'v')));
});
afterEach(() => vi.restoreAllMocks());
afterAll(async () => {
  await api.close();
  await cluster.close();
});

/** The names on each page; those of folders are in brackets. */
async function pages(query: string, page = ''): Promise<string[][]> {
  const { entries, folders, next } = (await api.send('GET', `/v1/kv?${query}${page}`)).json as Listing;
  const names = [
    ...folders.map((each) => `[${each.prefix ?? each.prefixBase64}]`),
    ...entries.map(({ key }) => `${key}`),
  ];
  return [names, ...(next === undefined ? [] : await pages(query, `&page=${next}`))];
}

it('lists each key and folder once, wherever a page ends', async () => {
  const names = ['odd/', '[odd//]', 'odd/a', '[odd/a/]', 'odd/a0', 'odd/b::c', '[odd/é/]'];
  expect(await pages('prefix=odd/&separator=/&limit=1')).toEqual(names.map((name) => [name]));
  for (const limit of [2, 3, 7])
    expect((await pages(`prefix=odd/&separator=/&limit=${limit}`)).flat().sort()).toEqual(names.toSorted());
});

it('takes any bytes as the separator', async () => {
  expect(await pages('prefix=odd/b&separator=::')).toEqual([['[odd/b::]']]);
  expect((await pages('separator=%ff&limit=1000&values=false'))[0]?.[0]).toBe('[/w==]');
});

it('skips the keys of a folder, and bounds the folders of a page', { tags: 'release' }, async () => {
  const scan = vi.spyOn(api.client, 'scan');
  expect(await pages('prefix=big/&separator=/&limit=2')).toEqual([['[big/one/]']]);
  expect(scan).toHaveBeenCalledTimes(2);
  expect((await pages('prefix=many/&separator=/&limit=1000')).map((page) => page.length)).toEqual([100, 1]);
});

it('counts the keys under a prefix', async () => {
  expect((await api.send('GET', '/v1/count?prefix=big/')).json).toEqual({ count: 101 });
  expect((await api.send('GET', '/v1/count?prefix=none')).json).toEqual({ count: 0 });
});

it('stops a count at its timeout', async () => {
  vi.spyOn(api.client, 'count').mockImplementation(async (options) => {
    await once(options?.signal as AbortSignal, 'abort');
    throw new Error('cancelled');
  });
  expect(await api.send('GET', '/v1/count?timeout=1ms')).toMatchObject({ status: 503, json: { code: 'timeout' } });
});

it("folds a bucket's indexes into one folder, which holds a folder per index and per copy list", async () => {
  const indexes = { email: { unique: true, key: (user) => user.email }, team: { key: (user) => user.team } };
  const users = api.client.bucket('shop/users', { indexes });
  for (const name of ['ada', 'ben']) await users.put(name, { email: name, team: 'red' });
  const root = 'shop/users#index#';
  for (const [prefix, names] of [
    ['shop/', [root, 'shop/users/']],
    ['shop/users#in', [root]],
    [root, ['nteam#copies,', 'nteam,', 'uemail#copies,', 'uemail,'].map((name) => root + name)],
  ]) {
    const query = `prefix=${encodeURIComponent(prefix)}`;
    expect(await pages(`${query}&separator=/&limit=1`)).toEqual(names.map((name) => [`[${name}]`]));
    const { entries } = await api.client.du({ prefix });
    expect(entries.map(({ nameText }) => nameText).sort()).toEqual(names);
  }
  expect((await api.send('GET', '/v1/count?prefix=shop/&indexKeys=false')).json).toEqual({ count: 2 });
});
