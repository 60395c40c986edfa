/** The option `idempotencyKey`. */
import { afterEach, expect, it, vi } from 'vitest';
import { SystemClock } from '../src/adapters/system-clock.ts';
import type { IdempotencyOptions } from '../src/index.ts';
import { createIdempotencyKey } from '../src/index.ts';
import { refusal, sharedCluster } from './shared-cluster.ts';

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
  'bucket.put': (options) => bucket.put('k', 1, options),
  'commit across partitions': (options) =>
    ['b/k', 'c', 'd', 'e', 'f'].reduce((atomic, key) => atomic.add(key, 1), client.atomic()).commit(options),
};

it.each(Object.entries(writes))('%s is applied once, and a repeat gets its result', async (_, write) => {
  await client.put('b/k', '5');
  const idempotencyKey = createIdempotencyKey();
  const first = await write({ idempotencyKey });
  const { version } = await client.put('b/k', '5');
  expect({ ...(await write({ idempotencyKey })), served: 0 }).toEqual({ ...first, served: 0 });
  expect(await client.get('b/k')).toMatchObject({ version });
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

it('refuses other arguments, a key without a date or from the future, and a call that cannot be repeated', async () => {
  const options = { idempotencyKey: createIdempotencyKey() };
  await client.add('n', 1, options);
  await expect(client.add('n', 2, options)).rejects.toMatchObject(refusal('idempotency-conflict'));
  for (const call of [
    client.add('n', 1, { idempotencyKey: 'order-7' }),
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
