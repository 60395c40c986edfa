/** The routes on keys, against a cluster in this process. `api` and `other` stand for two nodes. */
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { formatToken, parseToken } from '@kvorum/client';
import fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import type { Answer, TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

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

const put = (path: string, body: string | Uint8Array = 'v', headers = {}) =>
  api.send('PUT', `/v1/kv/${path}`, { body, headers });
const get = (path: string, headers = {}) => api.send('GET', `/v1/kv/${path}`, { headers });
const sessionOf = ({ headers }: Answer) => String(headers['kvorum-session']);
const failure = (status: number, code: string) => ({ status, json: { code, outcome: 'not-applied' } });

describe('a key', () => {
  it('is written, read and deleted, and is never served as HTML', async () => {
    const written = await put('page', '<script>', { 'content-type': 'text/html' });
    const { version } = written.json as { version: number };
    const headers = {
      etag: `"${version}"`,
      'content-length': '8',
      'content-type': 'application/octet-stream',
      'x-content-type-options': 'nosniff',
      'content-security-policy': "sandbox; default-src 'none'",
    };
    expect(await get('page', { accept: 'text/html' })).toMatchObject({ status: 200, text: '<script>', headers });
    expect(await api.send('HEAD', '/v1/kv/page')).toMatchObject({ status: 200, text: '', headers });
    expect((await api.send('DELETE', '/v1/kv/page')).json).toEqual({ existed: true });
    expect((await api.send('DELETE', '/v1/kv/page')).json).toEqual({ existed: false });
    expect(await get('page')).toMatchObject(failure(404, 'not-found'));
  });

  it.each([
    ['a//b/../c/', 'a//b/../c/'],
    ['/x', '/x'],
    ['a%2Fb', 'a/b'],
    ['%2541', '%41'],
    ['a+b;c=d:e*', 'a+b;c=d:e*'],
    ['%C3%A5%3F%23', 'å?#'],
  ])('at the path %s is %s', async (path, key) => {
    await put(path, path);
    expect(await cluster.client.get(key)).toMatchObject({ text: path });
  });

  it('may be any bytes, and so may its value', async () => {
    const property = fc.asyncProperty(fc.uint8Array({ minLength: 1 }), fc.uint8Array(), async (key, value) => {
      const path = Buffer.from(key).toString('hex').replaceAll(/../g, '%$&');
      await put(path, value);
      expect((await cluster.client.get(key))?.value).toEqual(value);
      expect((await get(path)).bytes).toEqual(Buffer.from(value));
    });
    await fc.assert(property, { seed: 1, numRuns: runsOf(30) });
  });

  it('gets a TTL from an addition with keepTtl only if the addition creates it', async () => {
    for (const ttl of ['1h', '9h']) await api.send('POST', `/v1/add/hits?ttl=${ttl}&keepTtl=true`);
    expect((await get('hits')).bytes).toEqual(Buffer.from('2'));
    expect(Math.round(((await cluster.client.ttl('hits'))?.expiresInMs ?? 0) / 3_600_000)).toBe(1);
  });

  it('expires by the TTL of its put, by a TTL that is set later, or with its lease', async () => {
    const lease = await cluster.client.lease({ ttlMs: 60_000 });
    for (const path of ['brief?ttl=100ms', 'touched', `leased?lease=${lease.id}`, 'kept?ttl=1h'])
      expect(await put(path)).toMatchObject({ status: 200 });
    expect(await api.send('PUT', '/v1/ttl/touched?ttl=100ms')).toMatchObject({ status: 204 });
    await lease.revoke();
    for (const key of ['brief', 'touched', 'leased'])
      await expect.poll(() => get(key)).toMatchObject(failure(404, 'not-found'));
    expect(await get('kept')).toMatchObject({ status: 200 });
  });

  it('shows its TTL or lease, and keeps, changes or drops its TTL', async () => {
    const ttl = async () => (await api.send('GET', '/v1/ttl/t')).json as { expiresInMs?: number };
    await put('t?ttl=1h');
    await put('t?keepTtl=true');
    expect((await ttl()).expiresInMs).toBeGreaterThan(3_000_000);
    expect(await api.send('PUT', '/v1/ttl/t?ttl=1d1.5h')).toMatchObject({ status: 204 });
    expect((await ttl()).expiresInMs).toBeGreaterThan(25 * 3_600_000);
    expect(await api.send('DELETE', '/v1/ttl/t')).toMatchObject({ status: 204 });
    expect(await ttl()).not.toHaveProperty('expiresInMs');
    const lease = await cluster.client.lease({ ttlMs: 60_000 });
    await put(`t?lease=${lease.id}`);
    expect(await ttl()).toMatchObject({ lease: lease.id });
    await lease.revoke();
    expect(await put(`t?lease=${lease.id}`)).toMatchObject(failure(409, 'lease-expired'));
    expect(await api.send('PUT', '/v1/ttl/absent?ttl=1s')).toMatchObject(failure(404, 'not-found'));
  });

  it('is guarded by a fencing token', async () => {
    const held = await cluster.client.mutex('{g}lock').acquire();
    const path = `%7Bg%7Dk?lock=%7Bg%7Dlock&token=${held.token}`;
    expect(await put(path)).toMatchObject({ status: 200 });
    await held.release();
    expect(await put(path)).toMatchObject(failure(409, 'lock-lost'));
    expect(await put(path, 'v', { 'if-match': '*' })).toMatchObject(failure(409, 'lock-lost'));
    expect(await api.send('DELETE', `/v1/kv/${path}`)).toMatchObject(failure(409, 'lock-lost'));
  });
});

describe('a condition', () => {
  // V is the key's version. The statuses: a write if the key exists, a write if it is absent, a read if it exists.
  it.each([
    [{ 'if-match': '"V"' }, 200, 412, 200],
    [{ 'if-match': '"9999999", "x,y", "V"' }, 200, 412, 200],
    [{ 'if-match': '"9999999", "9999998"' }, 412, 412, 412],
    [{ 'if-match': 'W/"V"' }, 412, 412, 412],
    [{ 'if-match': '"0"' }, 412, 412, 412],
    [{ 'if-match': '*' }, 200, 412, 200],
    [{ 'if-none-match': '*' }, 412, 200, 304],
    [{ 'if-none-match': '"9999999", W/"V"' }, 412, 200, 304],
    [{ 'if-none-match': '"9999999"' }, 200, 200, 200],
    [{ 'if-match': '*', 'if-none-match': '"V"' }, 412, 412, 304],
    [{ 'if-match': '*', 'if-none-match': '*' }, 412, 412, 304],
    [{ 'if-match': 'V' }, 400, 400, 400],
  ])('%j gives %i to an update, %i for an absent key, %i to a read', async (template, ifExists, ifAbsent, ofRead) => {
    for (const method of ['PUT', 'DELETE', 'GET']) {
      const { version } = await cluster.client.put('c', 'old');
      const headers = Object.fromEntries(
        Object.entries(template).map(([name, value]) => [name, value.replace('V', String(version))]),
      );
      const send = () => api.send(method, '/v1/kv/c', { headers, ...(method === 'PUT' && { body: 'new' }) });
      const answer = await send();
      expect(answer.status, method).toBe(method === 'GET' ? ofRead : ifExists);
      if (answer.status === 412) expect(answer.headers.etag).toBe(`"${version}"`);
      expect((await cluster.client.get('c'))?.version !== version).toBe(method !== 'GET' && ifExists === 200);
      await cluster.client.delete('c');
      if (method !== 'GET') expect((await send()).status, `${method} of an absent key`).toBe(ifAbsent);
    }
  });

  it('lets exactly one of concurrent writers win', async () => {
    const { etag = '' } = (await put('race')).headers;
    const answers = await Promise.all(
      [etag, etag, `${etag}, "1"`, `"1", ${etag}`].map((tags) => put('race', 'v', { 'if-match': tags })),
    );
    expect(answers.map(({ status }) => status).sort()).toEqual([200, 412, 412, 412]);
  });

  it('is refused where it would be ignored', async () => {
    const answer = await api.send('POST', '/v1/add/n', { headers: { 'if-match': '"1"' } });
    expect(answer).toMatchObject(failure(400, 'bad-request'));
  });
});

describe('a session', () => {
  it.each(['session', 'causal', 'sequential'])('reads its writes at another node at the level %s', async (level) => {
    const keys = ['s1', 's2', 's3', 's4'];
    const leader = await cluster.leaderOf('s1');
    const reader = await cluster.connect();
    const node = await serveApi({ ...cluster, connect: () => Promise.resolve(reader) });
    const lagging = cluster.nodes.find((each) => each !== leader) ?? 0;
    await put('s1', 'old');
    await expect.poll(async () => (await node.send('GET', '/v1/kv/s1?level=eventual')).text).toBe('old');
    cluster.partition([lagging, reader]);
    try {
      const after = sessionOf(await put('s1', level));
      const stale = await node.send('GET', `/v1/kv/s1?level=${level}&after=${after}&timeout=100ms`);
      expect(stale).toMatchObject({ status: 503, headers: { 'retry-after': '1' }, json: { outcome: 'not-applied' } });
    } finally {
      cluster.heal();
      await node.close();
    }
    let after = sessionOf(await get('absent'));
    for (const key of keys) after = sessionOf(await put(`${key}?after=${after}`, level));
    for (const key of keys)
      expect(await other.send('GET', `/v1/kv/${key}?level=${level}&after=${after}`)).toMatchObject({ text: level });
    expect(await (await cluster.connect({ after })).get('s1', { level: 'session' })).toMatchObject({ text: level });
  });

  it('with a forged token is refused, and does not disturb other sessions', async () => {
    const seen = parseToken(sessionOf(await put('f')));
    const ahead = new Map([...seen.revisions].map(([group]) => [group, 2 ** 40]));
    for (const forged of [
      { ...seen, revisions: ahead },
      { ...seen, clusterId: 'other' },
      { ...seen, revisions: new Map([[99, 1]]) },
    ]) {
      expect(await get(`f?level=session&after=${formatToken(forged)}`)).toMatchObject(failure(400, 'foreign-session'));
      expect(await put(`f?after=${formatToken(forged)}`, 'x')).toMatchObject(failure(400, 'foreign-session'));
    }
    expect(await get('f?level=causal')).toMatchObject({ text: 'v' });
  });
});

describe('a prefix', () => {
  async function pages(query: string): Promise<unknown[][]> {
    const all: unknown[][] = [];
    for (let page: string | undefined = ''; page !== undefined;) {
      const answer: Answer = await api.send('GET', `/v1/kv?${query}${page && `&page=${page}`}`);
      const { entries, next } = answer.json as { entries: unknown[]; next?: string };
      all.push(entries);
      page = next;
    }
    return all;
  }

  it('is listed in pages, and deleted', async () => {
    for (const key of ['l%20/b', 'l%20/%FF', 'l%20/a', 'l%200']) await put(key);
    await put('l%20/c', Uint8Array.of(0xfe));
    expect(await pages('prefix=l+/&limit=2')).toMatchObject([
      [{ key: 'l /a', value: 'v' }, { key: 'l /b' }],
      [{ key: 'l /c', valueBase64: '/g==' }, { keyBase64: 'bCAv/w==' }],
    ]);
    expect(await pages('prefix=l+/&snapshot=true')).toEqual(await pages('prefix=l+/'));
    expect(await pages('prefix=l+/a&values=false')).toEqual([[{ key: 'l /a', version: expect.any(Number) as number }]]);
    expect((await api.send('DELETE', '/v1/kv?prefix=l+/')).json).toEqual({ deleted: 4 });
    expect(await pages('prefix=l+')).toMatchObject([[{ key: 'l 0' }]]);
  });

  it('has pages that are bounded in bytes', async () => {
    for (const key of ['a', 'b', 'c']) await put(`big/${key}`, 'x'.repeat(600_000));
    expect((await pages('prefix=big/')).map(({ length }) => length)).toEqual([2, 1]);
  });

  it('is listed for each of 40 concurrent requests', async () => {
    const answers = await Promise.all(Array.from({ length: 40 }, () => api.send('GET', '/v1/kv?prefix=none')));
    expect(new Set(answers.map(({ text }) => text))).toEqual(new Set(['{"entries":[]}\n']));
  });
});

it('adds to a counter without losing precision', async () => {
  const add = (query: string) => api.send('POST', `/v1/add/sum${query}`);
  expect((await add('')).json).toMatchObject({ value: '1' });
  expect((await add('?delta=9223372036854775806')).json).toMatchObject({ value: '9223372036854775807' });
  expect(await add('')).toMatchObject(failure(409, 'out-of-range'));
  expect((await add('?delta=-7')).json).toMatchObject({ value: '9223372036854775800' });
  await put('sum', 'text');
  expect(await add('')).toMatchObject(failure(409, 'not-a-number'));
});

it('commits a transaction all or nothing', async () => {
  const transact = (json: unknown) => api.send('POST', '/v1/txn', { json });
  const json = {
    checks: [{ key: '{t}a', absent: true }],
    operations: [
      { type: 'put', key: '{t}a', valueBase64: '/w==', ttlMs: 60_000 },
      { type: 'add', key: '{t}n', delta: '5', max: 9 },
      { type: 'get', key: '{t}n' },
      { type: 'delete', key: '{t}b' },
    ],
  };
  const first = (await transact(json)).json as { version: number };
  const { version } = first;
  expect(first).toEqual({
    applied: true,
    version,
    results: [
      { type: 'put', version },
      { type: 'add', value: '5', version },
      { type: 'get', key: '{t}n', value: '5', version },
      { type: 'delete', existed: false },
    ],
  });
  expect((await transact(json)).json).toEqual({
    applied: false,
    failed: [{ key: '{t}a', valueBase64: '/w==', version }],
  });
  expect(await transact({ operations: json.operations })).toMatchObject(failure(409, 'out-of-range'));
  expect(await get('%7Bt%7Dn')).toMatchObject({ text: '5' });
});

it('commits a transaction across partitions once, and puts all of them into the session', async () => {
  const keys = Array.from({ length: 30 }, (_, n) => `${n}apart`);
  const request = {
    json: { operations: keys.map((key) => ({ type: 'add', key })) },
    headers: { 'Idempotency-Key': 'apart' },
  };
  const [first, again] = [await api.send('POST', '/v1/txn', request), await other.send('POST', '/v1/txn', request)];
  expect(again.json).toEqual(first.json);
  const { results } = first.json as { results: { version: number }[] };
  const read = await other.send(
    'GET',
    `/v1/mget?snapshot=true&${[...keys, 'none'].map((key) => `key=${key}`).join('&')}`,
  );
  const entries = results.map(({ version }, index) => ({ key: keys[index], value: '1', version }));
  expect(read.json).toEqual({ entries: [...entries, { key: 'none', version: 0 }] });
  for (const answer of [first, again, read]) expect(parseToken(sessionOf(answer)).revisions.size).toBe(3);
});

it.each([4, 12])('reads %i keys at one instant, unless the request opts out', async (count) => {
  const keys = Array.from({ length: count }, (_, n) => `${n}instant${count}`);
  const path = `/v1/mget?${keys.map((key) => `key=${key}`).join('&')}`;
  let isWriting = true;
  const writing = async (): Promise<void> => {
    for (let round = 0; round < 20; round += 1)
      await keys.reduce((atomic, key) => atomic.add(key, 1), cluster.client.atomic()).commit();
    isWriting = false;
  };
  const valuesOf = async (query: string) =>
    new Set((await api.send('GET', path + query)).json.entries.map(({ value }) => value));
  const reading = async (): Promise<void> => {
    do expect((await valuesOf('')).size).toBe(1);
    while (isWriting);
  };
  await Promise.all([writing(), reading(), reading()]);
  expect(await valuesOf('&snapshot=false')).toEqual(new Set(['20']));
});

it.each(['', 'key=', 'key=a&snapshot=true&level=eventual', 'key=a&'.repeat(101)])('refuses mget?%s', async (query) => {
  expect(await api.send('GET', `/v1/mget?${query}`)).toMatchObject(failure(400, 'bad-request'));
});

it('answers 504 if a write may have been applied', async () => {
  await put('lost');
  const { version, served } = await cluster.client.get('lost');
  // Any replica may serve the eventual read, so all of them must have applied the put.
  for (const { address } of cluster.client.layout.nodes) {
    const replica = async () =>
      (await cluster.client.inspect(address)).groups.find(({ group }) => group === served.group);
    await expect.poll(async () => (await replica()).revision).toBeGreaterThanOrEqual(version);
  }
  cluster.partition(...cluster.nodes.map((node) => [node]));
  onTestFinished(() => cluster.heal());
  expect(await put('lost?timeout=50ms')).toMatchObject({ status: 504, json: { outcome: 'unknown' } });
  expect(await get('lost?level=eventual')).toMatchObject({ status: 200 });
});

it('explains why an ETag that a proxy has weakened does not match', async () => {
  const { headers } = await api.send('PUT', '/v1/kv/weakened');
  const answer = await api.send('PUT', '/v1/kv/weakened', { headers: { 'if-match': `W/${headers.etag}` } });
  expect(answer.status).toBe(412);
  expect(answer.text).toContain('remove the W/');
});

describe('arguments that a write would ignore', () => {
  it.each(['If-Version', 'X-TTL', 'X-Expires-In', 'Kvorum-Lease', 'X-Dry-Run'])(
    'refuses the header %s',
    async (name) => {
      expect((await put('ignored', 'v', { [name]: '10' })).status).toBe(400);
      expect(await cluster.client.get('ignored')).toBeUndefined();
    },
  );

  it.each([
    ['POST', '/v1/add/ignored', { 'X-Idempotency-Key': 'a' }],
    ['PUT', '/v1/kv/ignored', { 'X-HTTP-Method-Override': 'DELETE' }],
    ['PUT', '/v1/kv/ignored', { Overwrite: 'F' }],
  ])('refuses %s %s with %j', async (method, path, headers) => {
    expect((await api.send(method, path, { headers })).status).toBe(400);
    expect(await cluster.client.get('ignored')).toBeUndefined();
  });

  it('accepts the headers of caches and tracing', async () => {
    const headers = { Expires: '0', 'If-Modified-Since': '0', 'X-Request-Id': '7', 'X-Version': '1.2' };
    expect((await put('traced', 'v', headers)).status).toBe(200);
  });

  it('refuses a JSON field that is given twice', async () => {
    const body = '{"checks":[{"key":"a:b","version":9}],"operations":[{"type":"add","key":"twice"}],"checks":[]}';
    expect((await api.send('POST', '/v1/txn', { body })).status).toBe(400);
    expect(await cluster.client.get('twice')).toBeUndefined();
  });
});

it('marks a large Redis value instead of returning its link, and deletes it on a condition', async () => {
  const link = Buffer.from('\xff\0kvorum:a{0123456789abcdef}redis-2:list', 'latin1');
  const { version } = await cluster.client.put('redis-large', link);
  const marked = { key: 'redis-large', largeRedisValue: true, version };
  expect(await get('redis-large')).toMatchObject({ status: 409, json: { reason: 'large-redis-value' } });
  expect((await api.send('GET', '/v1/kv?prefix=redis-large')).json).toEqual({ entries: [marked] });
  const checks = [{ key: 'redis-large', absent: true }];
  expect((await api.send('POST', '/v1/txn', { json: { checks } })).json).toEqual({ applied: false, failed: [marked] });
  const headers = { 'If-Match': `"${version}", "${version + 1}"` };
  expect(await api.send('DELETE', '/v1/kv/redis-large', { headers })).toMatchObject({ status: 200 });
});
