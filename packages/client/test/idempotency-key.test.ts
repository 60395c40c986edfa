/** The option `idempotencyKey`. */
import { randomUUID } from 'node:crypto';
import { validateHeaderValue } from 'node:http';
import { startTestCluster } from '@kvorum/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { SystemClock } from '../src/adapters/system-clock.ts';
import type { Client, IdempotencyOptions } from '../src/index.ts';
import { createIdempotencyKey, idempotencyKeyFrom } from '../src/index.ts';
import { outcomeOf, refusal, sharedCluster } from './shared-cluster.ts';

const cluster = await sharedCluster();
const { client } = cluster;
const EXPIRED = { code: 'idempotency-expired', outcome: 'unknown', retryable: false };

afterEach(() => void vi.restoreAllMocks());

const bucket = client.bucket('b', { ttlMs: 60_000 });
const writes: Record<string, (options: IdempotencyOptions) => Promise<object>> = {
  put: (options) => client.put('b/k', '1', options),
  cas: (options) => client.cas('b/k', { expected: '5' }, '1', options),
  add: (options) => client.add('b/k', 1, { ...options, ttlMs: 60_000 }),
  delete: (options) => client.delete('b/k', options),
  touch: (options) => client.touch('b/k', 60_000, options),
  'bucket.put': (options) => bucket.put('k', 1, options),
  'commit across partitions': (options) =>
    ['b/k', 'c', 'd', 'e', 'f'].reduce((atomic, key) => atomic.add(key, 1), client.atomic()).commit(options),
};

it.each(Object.entries(writes))('%s is applied once, and a repeat gets its result', async (_, write) => {
  for (const idempotencyKey of [createIdempotencyKey(), idempotencyKeyFrom(randomUUID()), randomUUID()]) {
    await client.put('b/k', '5');
    const first = await write({ idempotencyKey });
    const { version } = await client.put('b/k', '5');
    expect({ ...(await write({ idempotencyKey })), served: 0 }).toEqual({ ...first, served: 0 });
    expect(await client.get('b/k')).toMatchObject({ version });
    expect((await client.ttl('b/k'))?.expiresInMs).toBeUndefined();
  }
});

it('repeats a revert whose version has left the history', async () => {
  const { version } = await client.put('r', 'old');
  await client.put('r', 'new');
  const idempotencyKey = createIdempotencyKey();
  const first = await client.revert('r', version, { idempotencyKey });
  await client.cluster.purgeHistory();
  expect(await client.revert('r', version, { idempotencyKey })).toMatchObject({ type: 'put', version: first.version });
  await expect(client.revert('r', version, { idempotencyKey: createIdempotencyKey() })).rejects.toMatchObject(
    refusal('not-in-history'),
  );
});

it.each(['price', 'w', 'x', 'y', 'z'])(
  'keeps a result until its key %s is purged, and then reports an unknown outcome',
  async (key) => {
    const options = { idempotencyKey: createIdempotencyKey() };
    await client.atomic().put('price', '5').delete('x').commit();
    const pay = () =>
      ['w', 'x', 'y', 'z'].reduce((atomic, each) => atomic.add(each, 1), client.atomic().get('price')).commit(options);
    const first = await pay();
    await client.cluster.purgeHistory({ key: 'unrelated' });
    expect({ ...(await pay()), served: 0 }).toEqual({ ...first, served: 0 });
    await client.cluster.purgeHistory({ key });
    await expect(pay()).rejects.toMatchObject(EXPIRED);
    expect((await client.get('x'))?.text).toBe('1');
  },
);

it('refuses other arguments, a key from the future, and a call that cannot be repeated', async () => {
  const options = { idempotencyKey: createIdempotencyKey() };
  await client.add('n', 1, options);
  await expect(client.add('n', 2, options)).rejects.toMatchObject(refusal('idempotency-conflict'));
  for (const call of [
    client.add('n', 1, { idempotencyKey: '9999999999-order-7' }),
    client.transaction((tx) => tx.add('n', 1), options as object),
    bucket.update('k', () => 1, options as object),
  ].map((promise) => promise.catch((error: unknown) => error)))
    expect(await call).toMatchObject(refusal('bad-request', /idempotency key/));
  expect((await client.get('n'))?.text).toBe('1');
});

it('stops sending a write when its key expires, also within a call', async () => {
  const own = await cluster.connect();
  const idempotencyKey = createIdempotencyKey();
  cluster.partition([1], [own]);
  const adding = own.add('late', 1, { idempotencyKey, timeoutMs: Infinity });
  await client.get('late');
  vi.spyOn(SystemClock.prototype, 'wallMs').mockReturnValue(Date.now() + 301_000);
  cluster.heal();
  await expect(adding).rejects.toMatchObject(EXPIRED);
  await expect(client.add('late', 1, { idempotencyKey })).rejects.toMatchObject(EXPIRED);
  expect(await client.get('late')).toBeUndefined();
});

it('takes each id of its caller as it is, also one that looks like an expired key', async () => {
  const ids = ['a', 'A', '"a"', 'a, a', 'é', '€', '¬', '😀', 'kvorum-id:a', '1000000000-a', 'x'.repeat(1024)];
  for (const id of [...ids, ...ids]) await client.add('ids', 1, { idempotencyKey: idempotencyKeyFrom(id) });
  expect((await client.get('ids'))?.text).toBe(String(ids.length));
  await expect(client.add('ids', 2, { idempotencyKey: idempotencyKeyFrom('a') })).rejects.toMatchObject(
    refusal('idempotency-conflict'),
  );
});

it('keeps the form of an own key, which programs may store', () => {
  expect(idempotencyKeyFrom('order-7')).toBe('kvorum-id\norder-7');
});

it('takes a plain id for idempotencyKeyFrom(id), and no value of a header for a tagged one', async () => {
  expect(() => validateHeaderValue('Idempotency-Key', idempotencyKeyFrom('a'))).toThrow('Invalid character');
  const ids = ['order-7', 'kvorum-id:order-7', '€', '1700000000000-a'];
  for (const idempotencyKey of [...ids, ...ids.map(idempotencyKeyFrom)])
    await client.add('header', 1, { idempotencyKey });
  expect((await client.get('header'))?.text).toBe(String(ids.length));
});

it.each([
  [undefined, /neither missing nor repeated; got undefined/],
  [null, /neither missing nor repeated; got null/],
  [['a', 'b'], /neither missing nor repeated; got an instance of Array/],
  ['\ud800', /lone surrogate/],
  ['', /1 to 1024 bytes, not 0/],
  ['x'.repeat(1025), /not 1025/],
  ['€'.repeat(342), /not 1026/],
])('refuses a missing, repeated or malformed id (%#)', (id, message) => {
  expect(() => idempotencyKeyFrom(id as string)).toThrow(expect.objectContaining(refusal('bad-request', message)));
});

it.each(Object.entries(writes))('%s refuses a key that is no id, and writes nothing', async (_, write) => {
  const { version } = await client.put('b/k', '5');
  for (const idempotencyKey of ['', 7, null, ['a', 'b'], 'x'.repeat(1025)])
    await expect(write({ idempotencyKey })).rejects.toMatchObject(refusal('bad-request', /idempotency key/));
  expect(await client.get('b/k')).toMatchObject({ version });
});

it('names the calls that take a key when another one gets it, and never denies the option', async () => {
  const messages: string[] = [];
  const options: object = { idempotencyKey: randomUUID() };
  for (const call of [
    () => client.get('plain', options),
    () => client.deletePrefix('plain', options),
    () => client.atomic().put('plain', '1', options),
    () => client.transaction((tx) => tx.add('plain', 1), options),
    () => bucket.update('k', () => 1, options),
  ]) {
    const error = await outcomeOf(call).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject(refusal('bad-request'));
    messages.push((error as Error).message);
  }
  for (const message of messages) {
    expect(message).toContain('atomic().commit() take an idempotency key');
    expect(message).not.toMatch(/(?:unknown|no) option/);
  }
  expect(await client.get('plain')).toBeUndefined();
});

it('applies a write with an own key once, across clients and a failover', async () => {
  await using three = await startTestCluster({ nodes: 3, partitions: 1 });
  const other = await three.connect();
  const pay = (payer: Client) => payer.add('total', 5, { idempotencyKey: idempotencyKeyFrom('order-7') });
  const { version } = await pay(three.client);
  three.kill(await three.leaderOf('total'));
  for (const repeat of await Promise.all([pay(other), pay(three.client)]))
    expect(repeat).toMatchObject({ value: 5n, version });
  expect((await other.get('total'))?.text).toBe('5');
});
