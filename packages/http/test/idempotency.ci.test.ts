/** The `Idempotency-Key` header, with retries at another node. */
import type { OutgoingHttpHeaders } from 'node:http';
import { idempotencyKeyFrom } from '@kvorum/client';
import { IDEMPOTENCY_KEY_BYTES_MAX } from '@kvorum/common';
import type { TestCluster } from '@kvorum/testing/cluster';
import { startTestCluster } from '@kvorum/testing/cluster';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Answer, TestApi } from './support/test-api.ts';
import { serveApi } from './support/test-api.ts';

let cluster: TestCluster;
let one: TestApi;
let other: TestApi;

beforeAll(async () => {
  cluster = await startTestCluster({ partitions: 4 });
  [one, other] = await Promise.all([serveApi(cluster), serveApi(cluster)]);
});

afterAll(async () => {
  await Promise.all([one.close(), other.close()]);
  await cluster.close();
});

type Request = readonly [method: string, path: string, body?: string, headers?: OutgoingHttpHeaders];

const send = (api: TestApi, key: string, [method, path, body = '', headers]: Request): Promise<Answer> =>
  api.send(method, path, { body, headers: { ...headers, 'idempotency-key': key } });
const essence = ({ status, text, headers }: Answer) => ({ status, text, etag: headers.etag });
const textOf = async (key: string) => (await cluster.client.get(key))?.text;
const waiting = async (name: string) => (await cluster.client.mutex(name).state()).waiting;

it.each<[number, ...Request]>([
  [200, 'PUT', '/v1/kv/k', 'v'],
  [200, 'PUT', '/v1/kv/k?ttl=1h', 'v'],
  [200, 'PUT', '/v1/kv/k', 'v', { 'if-match': '*' }],
  [200, 'PUT', '/v1/kv/k', 'v', { 'if-none-match': '"1", "2"' }],
  [412, 'PUT', '/v1/kv/k', 'v', { 'if-none-match': '*' }],
  [412, 'PUT', '/v1/kv/k', 'v', { 'if-match': '"1", "2"' }],
  [200, 'DELETE', '/v1/kv/k'],
  [200, 'DELETE', '/v1/kv/k', '', { 'if-match': '*' }],
  [200, 'DELETE', '/v1/kv/k', '', { 'if-none-match': '"1"' }],
  [200, 'POST', '/v1/add/k?delta=2'],
  [204, 'PUT', '/v1/ttl/k?ttl=1h'],
  [204, 'DELETE', '/v1/ttl/k'],
  [200, 'POST', '/v1/txn', '{"operations":[{"type":"get","key":"k"},{"type":"add","key":"k","delta":1}]}'],
])('replays the %i of %s %s at another node, and does not write again (%#)', async (status, ...request) => {
  const key = JSON.stringify(request);
  await cluster.client.put('k', '1');
  const first = await send(one, key, request);
  expect(first.status).toBe(status);
  await cluster.client.delete('k');
  expect(essence(await send(other, key, request))).toEqual(essence(first));
  expect(await textOf('k')).toBeUndefined();
});

it('replays the response to a write whose If-Match list no longer matches', async () => {
  const { version } = await cluster.client.put('listed', 'old');
  const request: Request = ['PUT', '/v1/kv/listed', 'new', { 'if-match': `"1", "${version}"` }];
  const first = await send(one, 'list', request);
  expect(first.status).toBe(200);
  expect(essence(await send(other, 'list', request))).toEqual(essence(first));
});

it('applies each of several racing conditional writes once', async () => {
  const request: Request = ['PUT', '/v1/kv/raced', 'v', { 'if-none-match': '"1"' }];
  const sendAll = async (api: TestApi) =>
    (await Promise.all([...'abcd'].map((key) => send(api, key, request)))).map(essence);
  const first = await sendAll(one);
  expect(first.map(({ status }) => status)).toEqual([200, 200, 200, 200]);
  expect(await sendAll(other)).toEqual(first);
});

it('answers 422 if an idempotency key is reused for a different request', async () => {
  await send(one, 'reused', ['PUT', '/v1/kv/{r}a?ttl=1h', 'v']);
  const others: Request[] = [
    ['PUT', '/v1/kv/{r}a?ttl=1h', 'w'],
    ['PUT', '/v1/kv/{r}b?ttl=1h', 'v'],
    ['PUT', '/v1/kv/{r}a?ttl=2h', 'v'],
    ['PUT', '/v1/kv/{r}a?ttl=1h', 'v', { 'if-match': '*' }],
    ['DELETE', '/v1/kv/{r}a'],
  ];
  for (const request of others) {
    const json = { code: 'idempotency-conflict', outcome: 'not-applied' };
    expect(await send(other, 'reused', request)).toMatchObject({ status: 422, json });
  }
  expect((await send(other, 'reused', ['PUT', '/v1/kv/%7Br%7Da?timeout=9s&ttl=%31h', 'v'])).status).toBe(200);
  expect([await textOf('{r}a'), await textOf('{r}b')]).toEqual(['v', undefined]);
});

it('refuses an empty or oversized idempotency key, and one on a prefix delete, but not on a read', async () => {
  const longest = 'x'.repeat(IDEMPOTENCY_KEY_BYTES_MAX);
  const statusOf = async (key: string, request: Request) => (await send(one, key, request)).status;
  expect(await statusOf('', ['PUT', '/v1/kv/bounds'])).toBe(400);
  expect(await statusOf(`${longest}x`, ['PUT', '/v1/kv/bounds'])).toBe(400);
  expect(await statusOf(longest, ['PUT', '/v1/kv/bounds'])).toBe(200);
  expect((await send(one, 'wide', ['DELETE', '/v1/kv?prefix=bounds'])).text).toContain('several partitions');
  expect(await statusOf('wide', ['GET', '/v1/kv/bounds'])).toBe(200);
});

it('grants one lease per idempotency key, and replays writes to the lease after it is revoked', async () => {
  const grants = await Promise.all(
    [one, other, one, other].map((api) => send(api, 'grant', ['POST', '/v1/leases?ttl=1h'])),
  );
  const { id } = grants[0]?.json as { id: string };
  expect(grants.map(({ json }) => json)).toMatchObject([{ id }, { id }, { id }, { id }]);
  expect(await cluster.client.leases.list()).toMatchObject([{ id }]);
  const writes = [...'abcdefgh'].map((key): Request => ['PUT', `/v1/kv/leased-${key}?lease=${id}`]);
  const sendAll = async (api: TestApi, name: string) =>
    (await Promise.all(writes.map((write) => send(api, name + write[1], write)))).map(essence);
  const first = await sendAll(one, 'first');
  expect(first).toMatchObject(writes.map(() => ({ status: 200 })));
  await cluster.client.leases.revoke(id);
  expect(await sendAll(other, 'first')).toEqual(first);
  expect(await sendAll(other, 'late')).toMatchObject(writes.map(() => ({ status: 409 })));
});

it('grants a lock once to waiters with the same idempotency key, and does not replay an earlier 409', async () => {
  const held = await cluster.client.mutex('lock').acquire();
  expect((await send(one, 'claim', ['POST', '/v1/locks/lock'])).status).toBe(409);
  const request: Request = ['POST', '/v1/locks/lock?wait=1m&ttl=1h'];
  const waiters = Promise.all([send(one, 'claim', request), send(other, 'claim', request)]);
  await expect.poll(() => waiting('lock')).toBe(2);
  await held.release();
  const [first, second] = await waiters;
  expect([first.status, second.json]).toEqual([200, first.json]);
  await expect.poll(() => waiting('lock')).toBe(0);
  const { token, lease } = first.json as { token: number; lease: string };
  expect((await cluster.client.mutex('lock').state()).holders).toMatchObject([{ token }]);
  await cluster.client.leases.revoke(lease);
  expect((await send(other, 'claim', request)).json).toEqual(first.json);
  expect((await cluster.client.mutex('lock').state()).holders).toEqual([]);
});

it('withdraws the claim of a request whose wait has ended', async () => {
  const held = await cluster.client.mutex('busy').acquire();
  expect((await send(one, 'late', ['POST', '/v1/locks/busy?wait=700ms&ttl=1h'])).status).toBe(409);
  await expect.poll(() => waiting('busy')).toBe(0);
  await held.release();
});

it('reports an unknown outcome if the wait ends while the claim is in flight', async () => {
  // Opens the session, so that the claim is sent at once.
  await one.client.put('in-flight', '');
  cluster.partition([one.client], cluster.nodes);
  const request: Request = ['POST', '/v1/locks/in-flight?wait=300ms&ttl=1h'];
  const late = await send(one, 'in-flight', request).finally(() => cluster.heal());
  expect(late).toMatchObject({ status: 504, json: { code: 'timeout', outcome: 'unknown' } });
  const holders = async () => (await cluster.client.mutex('in-flight').state()).holders;
  await expect.poll(holders).toHaveLength(1);
  expect((await send(other, 'in-flight', request)).json).toMatchObject({ token: (await holders())[0]?.token });
});

it('executes concurrent requests once, and repeats the response after all nodes restart', async () => {
  const request: Request = ['POST', '/v1/add/counter?timeout=30s'];
  const answers = await Promise.all([one, other, one, other].map((api) => send(api, 'count', request)));
  cluster.restart(...cluster.nodes);
  answers.push(await send(other, 'count', request));
  expect(new Set(answers.map(({ text }) => text)).size).toBe(1);
  expect(await textOf('counter')).toBe('1');
});

it.each(['shared', '"quoted"', 'café'])('executes the id %s once, whether HTTP or the library is first', async (id) => {
  const add = (key: string) => cluster.client.add(key, 1, { idempotencyKey: idempotencyKeyFrom(key) });
  const post = (key: string) => send(one, key, ['POST', `/v1/add/${encodeURIComponent(key)}`]);
  await post(`${id}1`);
  await expect(add(`${id}1`)).rejects.toMatchObject({ code: 'idempotency-conflict' });
  await add(`${id}2`);
  expect((await post(`${id}2`)).status).toBe(422);
  expect([await textOf(`${id}1`), await textOf(`${id}2`)]).toEqual(['1', '1']);
});
