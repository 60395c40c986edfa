/** TTLs, leases and guards on single writes, and deletion by prefix. */
import { describe, expect, it } from 'vitest';
import { collect, refusal, sharedCluster } from './shared-cluster.ts';

const { client } = await sharedCluster();

const HOUR_MS = 3_600_000;
const hoursLeft = async (key: string): Promise<number> =>
  Math.round(((await client.ttl(key))?.expiresInMs ?? Infinity) / HOUR_MS);

describe('a TTL', () => {
  it('is set, kept and cleared by writes', async () => {
    const after = async (write: Promise<unknown>): Promise<number> => write.then(() => hoursLeft('n'));
    expect(await after(client.put('n', '1', { ttlMs: HOUR_MS }))).toBe(1);
    expect(await after(client.add('n', 1))).toBe(1);
    expect(await after(client.put('n', '5', { keepTtl: true }))).toBe(1);
    expect(await after(client.cas('n', { expected: '5' }, '6', { ttlMs: 2 * HOUR_MS }))).toBe(2);
    expect(await after(client.add('n', 1, { keepTtl: false }))).toBe(Infinity);
    expect(await after(client.add('n', 1, { ttlMs: 3 * HOUR_MS }))).toBe(3);
    expect(await after(client.put('n', '0'))).toBe(Infinity);
  });

  it('is changed by touch and persist, which keep the version', async () => {
    const { version } = await client.put('t', 'v');
    expect(await client.touch('t', HOUR_MS)).toMatchObject({ existed: true });
    expect(await hoursLeft('t')).toBe(1);
    await client.persist('t');
    expect(await client.ttl('t')).toMatchObject({ version, expiresInMs: undefined, lease: undefined });
    expect(await client.touch('absent', HOUR_MS)).toMatchObject({ existed: false });
    expect(await client.ttl('absent')).toBeUndefined();
  });

  it('removes the key when it expires', async () => {
    await client.put('brief', '', { ttlMs: 100 });
    expect(await client.waitFor('brief', (entry) => entry === undefined)).toBeUndefined();
  });

  it('on a cas does not change the result of a match or a mismatch', async () => {
    const options = { ttlMs: HOUR_MS };
    const { applied, version } = await client.cas('c', { expected: undefined }, 'a', options);
    expect(applied).toBe(true);
    expect(await client.cas('c', { expectedVersion: 0 }, 'b', options)).toMatchObject({
      applied: false,
      version,
      text: 'a',
    });
  });
});

it('attaches keys of several partitions to a lease, by handle or id', async () => {
  const lease = await client.lease({ ttlMs: HOUR_MS });
  const keys = Array.from({ length: 8 }, (_, index) => `leased/${index}`);
  await Promise.all(keys.map((key, index) => client.put(key, '', { lease: index % 2 ? lease : lease.id })));
  expect(await client.ttl('leased/0')).toMatchObject({ lease: lease.id });
  await lease.revoke();
  expect(await client.count({ prefix: 'leased/' })).toBe(0);
  for (const given of [lease, lease.id, '000000000fffff'])
    await expect(client.put('leased/0', '', { lease: given })).rejects.toMatchObject(refusal('lease-expired'));
});

it('refuses every kind of write with an outdated guard', async () => {
  const guard = await client.mutex('job').acquire();
  const writes = [
    () => client.put('{job}/k', '1', { guard }),
    () => client.add('{job}/k', 1, { guard }),
    () => client.cas('{job}/k', { expected: 'other' }, '', { guard }),
    () => client.touch('{job}/k', HOUR_MS, { guard }),
    () => client.persist('{job}/k', { guard }),
    () => client.delete('{job}/k', { guard }),
  ];
  const results = [];
  for (const write of writes) results.push(await write());
  expect(results).toMatchObject([{}, { value: 2n }, { applied: false, text: '2' }, {}, {}, { existed: true }]);
  await guard.release();
  for (const write of writes) await expect(write()).rejects.toMatchObject(refusal('lock-lost'));
});

it.each<unknown>([
  ...[0, -1, 99, 100.5, NaN, Infinity, 2 ** 50, '2s', null].map((ttlMs) => ({ ttlMs })),
  { ttl: 5 },
  { keepTtl: 'yes' },
  { ttlMs: 1000, keepTtl: true },
  { ttlMs: 1000, lease: '00000000000400' },
  { lease: 'nonsense' },
  { lease: null },
  { guard: null },
  { guard: 'job' },
  { guard: { name: 'bad', token: '7' } },
  { ttlMs: 1000, timeoutMs: 0 },
  null,
])('refuses the options %o', async (options) => {
  await expect(client.put('bad', '', options as never)).rejects.toMatchObject(refusal('bad-request'));
  expect(await client.get('bad')).toBeUndefined();
});

describe('add with ttlMs and keepTtl', () => {
  const window = (hours: number) => ({ ttlMs: hours * HOUR_MS, keepTtl: true });
  const hoursOf = async (key: string) => Math.round(((await client.ttl(key))?.expiresInMs ?? Infinity) / HOUR_MS);

  it.each<[string, (key: string, options: ReturnType<typeof window>) => Promise<unknown>]>([
    ['add', (key, options) => client.add(key, 1, options)],
    ['atomic', (key, options) => client.atomic().add(key, 1, options).commit()],
    ['transaction', (key, options) => client.transaction((tx) => tx.add(key, 1, options))],
  ])('sets the TTL only on a new key: %s', async (key, add) => {
    await add(key, window(1));
    await add(key, window(9));
    expect([(await client.get(key))?.text, await hoursOf(key)]).toEqual(['2', 1]);
    await client.persist(key);
    await add(key, window(9));
    expect(await hoursOf(key)).toBe(Infinity);
  });

  it.each([{ ttlMs: 5 }, { lease: '00000000000400' }])('refuses %o', async (bad) => {
    await expect(client.add('bad', 1, { ...window(1), ...bad })).rejects.toMatchObject(refusal('bad-request'));
  });
});

describe('deletePrefix', () => {
  const fill = (prefix: string, count: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, (_, index) => client.put(`${prefix}${index}`, '')));

  it('deletes in every partition, and nothing beside the prefix', async () => {
    await Promise.all([fill('p/', 20), client.put('p', ''), client.put('p0', '')]);
    expect(await client.deletePrefix('p/')).toEqual({ deleted: 20 });
    expect(await collect(client.keys({ prefix: 'p' }))).toMatchObject([{ keyText: 'p' }, { keyText: 'p0' }]);
  });

  it('says how far it came when it is interrupted, and finishes when repeated', async () => {
    await fill('{big}/', 2100);
    const abort = new AbortController();
    await expect(
      client.deletePrefix('{big}/', { signal: abort.signal, onProgress: () => abort.abort() }),
    ).rejects.toMatchObject({
      code: 'cancelled',
      outcome: 'unknown',
      message: expect.stringContaining('; 1000 keys were deleted') as unknown,
    });
    const progress: number[] = [];
    await client.deletePrefix('{big}/', { onProgress: (deleted) => progress.push(deleted) });
    expect(progress).toEqual([1000, 1100]);
  });

  it('needs `all` for the empty prefix, and always a prefix', async () => {
    await client.put('last', '');
    await expect(client.deletePrefix('')).rejects.toMatchObject(refusal('bad-request', /all: true/));
    await expect(client.deletePrefix(undefined as never, { all: true })).rejects.toMatchObject(refusal('bad-request'));
    await client.deletePrefix('', { all: true });
    expect(await client.count()).toBe(0);
  });
});
