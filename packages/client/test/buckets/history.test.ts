/** A bucket's `count`, `history` and `revert`. */
import { expect, it } from 'vitest';
import { z } from 'zod';
import { InvalidValueError, richJson } from '../../src/index.ts';
import { collect, refusal, sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();

it('counts only its own keys, also the invalid ones', async () => {
  const bucket = client.bucket('count');
  await Promise.all(['count/a1', 'count/a2', 'count/b', 'counted'].map((key) => client.put(key, '{')));
  const ranges = [undefined, { prefix: 'a' }, { from: 'a2' }, { to: 'a2', snapshot: true }];
  expect(await Promise.all(ranges.map((range) => bucket.count(range)))).toEqual([3, 2, 2, 1]);
  await expect(bucket.count({ limit: 1 } as never)).rejects.toMatchObject(refusal('bad-request', /no option "limit"/));
});

it('lists decoded changes, and continues past invalid values', async () => {
  await client.cluster.setHistory({ keepPrevious: ['past/'] });
  const invalid: unknown[] = [];
  const bucket = client.bucket('past', {
    codec: richJson(),
    schema: z.date(),
    onInvalid: (error) => invalid.push(error.version),
  });
  const { version } = await client.put('past/k', '"old"');
  await bucket.put('k', new Date(1));
  await bucket.delete('k');
  await client.put('pastel', '1');
  const error = expect.any(InvalidValueError) as unknown;
  const changes = await collect(bucket.history());
  expect(changes).toMatchObject([
    { type: 'delete', key: 'k', previous: { value: new Date(1) } },
    { type: 'put', key: 'k', value: new Date(1), previous: { version, error } },
    { type: 'invalid', key: 'k', version, error, previous: undefined },
  ]);
  expect(invalid).toEqual([version]);
  expect(await collect(bucket.history({ cursor: changes[0]?.cursor, limit: 1 }))).toMatchObject([{ type: 'put' }]);
  expect(await collect(bucket.history({ key: 'other' }))).toEqual([]);
  for (const options of ['k', { key: 'k', prefix: '' }, { keys: 'k' }])
    await expect(collect(bucket.history(options as never))).rejects.toMatchObject({
      code: 'bad-request',
      operation: 'bucket.history',
    });
});

it('reverts a key only if expectedVersion matches', async () => {
  const bucket = client.bucket<bigint>('undo', { codec: richJson() });
  const first = await bucket.put('k', 1n);
  const second = await bucket.put('k', 2n);
  const stale = bucket.revert('k', first.version, { expectedVersion: first.version });
  await expect(stale).rejects.toMatchObject({ code: 'conflict', operation: 'bucket.revert', key: 'undo/k' });
  await bucket.revert('k', first.version, { expectedVersion: second.version });
  expect((await bucket.get('k'))?.value).toBe(1n);
});

it('refuses to revert to a value that fails the schema', async () => {
  const bucket = client.bucket('strict', { schema: z.number() });
  const { version } = await client.put('strict/k', '"old"');
  await bucket.put('k', 1);
  await expect(bucket.revert('k', version)).rejects.toMatchObject({ code: 'invalid-value', key: 'k', version });
  expect((await bucket.get('k'))?.value).toBe(1);
});

it("gives a reverted key its own deadline, not the bucket's TTL, or its original TTL with restoreTtl", async () => {
  const bucket = client.bucket('brief', { ttlMs: 60_000 });
  const { version } = await bucket.put('k', 1, { ttlMs: 3_600_000 });
  await bucket.touch('k', 7_200_000);
  await bucket.delete('k');
  await bucket.revert('k', version);
  expect((await bucket.ttl('k'))?.expiresInMs).toBeGreaterThan(3_600_000);
  await bucket.revert('k', version, { restoreTtl: true });
  expect((await bucket.ttl('k'))?.expiresInMs).toSatisfy((ms: number) => ms > 60_000 && ms <= 3_600_000);
});

it('gives the index entry of a reverted record a TTL that outlasts the record', async () => {
  const bucket = client.bucket('indexed', { indexes: { name: { unique: true, key: (name) => name } } });
  const { version } = await bucket.put('k', 'anna', { ttlMs: 60_000 });
  await bucket.touch('k', 3_600_000);
  await bucket.delete('k');
  await bucket.revert('k', version);
  const entries = await collect(client.keys({ prefix: 'indexed#index#' }));
  const ttls = await Promise.all(entries.map(async ({ key }) => (await client.ttl(key))?.expiresInMs ?? 0));
  expect((await bucket.ttl('k'))?.expiresInMs).toSatisfy((ms: number) => ms > 3_000_000 && ms <= 3_600_000);
  expect(Math.max(...ttls)).toBeGreaterThan(3_600_000);
  expect(await bucket.index('name').get('anna')).toMatchObject({ key: 'k' });
});
