/**
 * The routes that list and revert past changes, against a cluster in this process. `api` and `other` stand for two
 * nodes.
 */
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

interface Listing {
  readonly entries: { type: string; key?: string; value?: string; version: number; time: string }[];
  readonly next?: string;
}

let cluster: TestCluster;
let api: TestApi;
let other: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ partitions: 3 });
  [api, other] = [await serveApi(cluster), await serveApi(cluster)];
});

afterAll(async () => {
  await Promise.all([api.close(), other.close()]);
  await cluster.close();
});

const put = async (key: string, value: string | Uint8Array) => (await cluster.client.put(key, value)).version;
const textOf = async (key: string) => (await cluster.client.get(key))?.text;
const list = async (query: string, node = api) => (await node.send('GET', `/v1/history?${query}`)).json as Listing;
const revert = (target: string, headers = {}) => api.send('POST', `/v1/revert/${target}`, { headers });
const failure = (status: number, code: string, remedy: string) => ({
  status,
  json: { code, outcome: 'not-applied', error: expect.stringContaining(remedy) as string },
});

describe('the history', () => {
  it('lists the changes of one key, newest first', async () => {
    const version = await put('city', 'Oslo');
    await put('city/longer', 'not listed');
    await cluster.client.delete('city');
    const time = expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]{12}Z$/) as string;
    const transaction = expect.stringMatching(/^\d+-\d+$/) as string;
    expect(await list('key=city')).toEqual({
      entries: [
        {
          type: 'delete',
          key: 'city',
          version: expect.any(Number) as number,
          time,
          transaction,
          previous: { value: 'Oslo', version },
        },
        { type: 'put', key: 'city', value: 'Oslo', version, time, transaction },
      ],
    });
    expect(await list('key=never')).toEqual({ entries: [] });
  });

  it('encodes binary keys, values and previous values in base64', async () => {
    await cluster.client.cluster.setHistory({ keepPrevious: ['bin/'] });
    const first = await api.send('PUT', '/v1/kv/bin/%FF', { body: Uint8Array.of(0xfe) });
    await api.send('PUT', '/v1/kv/bin/%FF', { body: Uint8Array.of(0xff) });
    expect((await list('key=bin/%FF')).entries).toMatchObject([
      { keyBase64: 'YmluL/8=', valueBase64: '/w==', previous: { valueBase64: '/g==', ...(first.json as object) } },
      { valueBase64: '/g==' },
    ]);
  });

  it('pages through a prefix at alternating nodes, without gap or duplicate', async () => {
    const keys = Array.from({ length: 12 }, (_, i) => `paged/${i}`);
    for (const key of keys) await put(key, 'v');
    const { entries } = await list('prefix=paged/');
    expect(entries.map(({ key }) => key).sort()).toEqual(keys.toSorted());

    const first = await list('prefix=paged/&limit=4');
    await put('paged/later', 'v');
    const second = await list(`prefix=paged/&limit=4&page=${first.next}`, other);
    const third = await list(`prefix=paged/&limit=4&page=${second.next}`);
    expect([...first.entries, ...second.entries, ...third.entries]).toEqual(entries);
    expect(third.next).toBeUndefined();
  });

  it('ends a page after 1 MiB', async () => {
    for (const letter of 'abc') await put('large', letter.repeat(300_000));
    const first = await list('key=large');
    const pages = [first, await list(`key=large&page=${first.next}`)];
    expect(pages.map(({ entries }) => entries.map(({ value }) => value?.[0]))).toEqual([['c', 'b'], ['a']]);
  });

  it('leaves out the changes before since', async () => {
    await put('aged', 'v');
    const writtenMs = Date.parse((await list('key=aged')).entries[0]?.time ?? '');
    const now = vi.spyOn(Date, 'now').mockReturnValue(writtenMs + 90_000);
    onTestFinished(() => now.mockRestore());
    expect((await list('key=aged&since=2m')).entries).toHaveLength(1);
    expect((await list('key=aged&since=1m')).entries).toEqual([]);
  });

  it.each([
    ['', 'bad-request', 'either key or prefix'],
    ['key=a&prefix=a', 'bad-request', 'either key or prefix'],
    ['key=', 'bad-request', 'key'],
    ['key=a&since=5', 'bad-request', 'a duration with a unit'],
    ['key=a&since=99999d', 'bad-request', 'since must be from'],
    ['key=a&limit=0', 'bad-request', 'from 1 to 1000'],
    ['key=a&page=', 'bad-cursor', 'omit it for the first page'],
    ['key=a&page=nonsense', 'bad-cursor', 'omit it for the first page'],
    ['prefix=&page=999.0.0', 'bad-cursor', 'for the same key or prefix'],
  ])('refuses ?%s', async (query, code, remedy) => {
    expect(await api.send('GET', `/v1/history?${query}`)).toMatchObject(failure(400, code, remedy));
  });
});

describe('a revert', () => {
  it('writes the earlier value as a new version', async () => {
    const good = await put('pool/size', '10');
    await put('pool/size', '0');
    const answer = await revert(`pool/size?version=${good}`);
    const found = await cluster.client.get('pool/size');
    expect(found?.text).toBe('10');
    const version = found?.version;
    expect(answer).toMatchObject({ status: 200, json: { type: 'put', version }, headers: { etag: `"${version}"` } });
    const session = String(answer.headers['kvorum-session']);
    expect((await other.send('GET', `/v1/kv/pool/size?level=session&after=${session}`)).text).toBe('10');
  });

  it('restores a deleted key, and repeats a deletion', async () => {
    const version = await put('gone', 'back');
    await cluster.client.delete('gone');
    const [deletion] = (await list('key=gone')).entries;
    expect(await revert(`gone?version=${version}`, { 'if-none-match': '*' })).toMatchObject({ status: 200 });
    expect(await textOf('gone')).toBe('back');

    const answer = await revert(`gone?version=${deletion?.version}`);
    expect(answer).toMatchObject({ status: 200, json: { type: 'delete' } });
    expect(answer.headers.etag).toBeUndefined();
    expect(await textOf('gone')).toBeUndefined();
  });

  it('is applied only at the expected version', async () => {
    const [first, second] = [await put('guarded', '1'), await put('guarded', '2')];
    const target = `guarded?version=${first}`;
    for (const headers of [{ 'if-match': `"${first}"` }, { 'if-none-match': '*' }]) {
      expect(await revert(target, headers)).toMatchObject({
        ...failure(412, 'precondition-failed', `the key has version ${second}`),
        headers: { etag: `"${second}"` },
      });
    }
    expect(await textOf('guarded')).toBe('2');
    expect(await revert(target, { 'if-match': `"${second}"` })).toMatchObject({ status: 200 });
    expect(await revert(target, { 'if-match': `"${second}"` })).toMatchObject({ status: 412 });
  });

  it('answers 409 and keeps the new value if a concurrent write changes the key', async () => {
    const [first, second] = [await put('raced', '1'), await put('raced', '2')];
    const revertNow = api.client.revert.bind(api.client);
    vi.spyOn(api.client, 'revert').mockImplementationOnce(async (...args) => {
      await put('raced', 'theirs');
      return revertNow(...args);
    });
    const answer = await revert(`raced?version=${first}`, { 'if-match': `"${second}"` });
    expect(answer).toMatchObject(failure(409, 'conflict', 'check its history, and revert again'));
    expect(await textOf('raced')).toBe('theirs');
  });

  it('refuses a version that is no longer retained', async () => {
    const version = await put('purged', 'old');
    await put('purged', 'new');
    await cluster.client.cluster.purgeHistory();
    expect(await revert(`purged?version=${version}`)).toMatchObject(failure(404, 'not-in-history', 'its versions are'));
    expect(await textOf('purged')).toBe('new');
  });

  it.each([
    ['a', {}, 'lists the versions'],
    ['a?version=0', {}, 'version must be an integer from 1'],
    ['a?version=1', { 'if-match': '7' }, 'in double quotes'],
    ['a?version=1', { 'idempotency-key': 'k' }, 'omit the header'],
  ])('refuses %s with the headers %j', async (target, headers, remedy) => {
    expect(await revert(target, headers)).toMatchObject(failure(400, 'bad-request', remedy));
  });
});

describe('the revert of a prefix', () => {
  const post = (query: string, node = api) => node.send('POST', `/v1/revert?${query}`);

  it.each(['+', '%2B'])('takes a time whose offset begins with %s', async (sign) => {
    await put('zone/a', 'old');
    const to = new Date();
    const local = new Date(to.getTime() + 3_600_000).toISOString().replace('Z', `${sign}01:00`);
    expect((await post(`prefix=zone/&to=${local}&dryRun=true`)).json).toMatchObject({ to: to.toISOString() });
  });

  it('applies the plan of a preview at another node, and streams its progress', async () => {
    await put('tree/a', 'old');
    const to = new Date();
    await vi.waitUntil(() => Date.now() > to.getTime(), { interval: 1 });
    await put('tree/a', 'new');
    const preview = await post(`prefix=tree/&to=${to.toISOString()}&dryRun=true`);
    expect(preview.json).toMatchObject({
      restored: 1,
      atomic: true,
      keys: [{ action: 'restore', key: 'tree/a', value: 'old' }],
    });
    expect(await textOf('tree/a')).toBe('new');
    const { text } = await post(`prefix=tree/&plan=${(preview.json as { plan: string }).plan}&progress=true`, other);
    const lines = text.trim().split('\n');
    expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
      { restored: 0 },
      { restored: 1 },
      { atomic: true },
    ]);
    expect(await textOf('tree/a')).toBe('old');
  });

  it.each([
    ['to=1s', failure(400, 'bad-request', 'all=true')],
    ['prefix=tree/', failure(400, 'bad-request', 'either to or plan')],
    ['prefix=tree/&to=30d&progress=true', failure(404, 'not-in-history', 'earliest moment')],
  ])('refuses %s', async (query, expected) => {
    expect(await post(query)).toMatchObject(expected);
  });
});
