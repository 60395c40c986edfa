/** Records and entries that a plain writer can store, but that no bucket would. */
import { expect, it } from 'vitest';
import { refusal, sharedCluster } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf } from './support.ts';

const { client } = await sharedCluster();

it.each([
  ['empty', Buffer.of()],
  ['binary', Buffer.alloc(500, 0xff)],
])('builds an index beside a record whose key is %s', async (name, key) => {
  await client.put(Buffer.concat([Buffer.from(`${name}/`), key]), '{"email":"a"}');
  await client.bucket(name).put('ben', { email: 'b' });
  const users = client.bucket(name, { indexes });
  expect(await users.reindex()).toMatchObject({ records: 1, written: 1 });
  await users.put('ada', { email: 'a' });
  expect(await keysOf(users.index('email').scan())).toEqual(['ada', 'ben']);
  expect(await entriesOf(client, name)).toHaveLength(2);
});

it.each([
  ['blank', ''],
  ['long', 'x'.repeat(2000)],
])('treats an entry with a %s value as stale', async (name, value) => {
  const users = client.bucket(name, { indexes });
  const email = users.index('email');
  const overwrite = (address: string) => client.put(`${name}#index#uemail,s${address},`, value);
  await users.put('ada', { email: 'a' });
  await Promise.all(['a', 'b', 'c'].map(overwrite));
  expect(await keysOf(email.scan())).toEqual(['ada']);
  expect(await client.transaction((tx) => tx.in(users).index('email').get('b'))).toBeUndefined();
  await users.put('ben', { email: 'b' });
  await users.reindex();
  expect(await keysOf(email.scan())).toEqual(['ada', 'ben']);
  expect(await entriesOf(client, name)).toHaveLength(2);
});

it('names the key, the cause and the remedy of a record that does not decode', async () => {
  await client.put('broken/ada', '{');
  const error = refusal('invalid-value', /"broken\/ada".* JSON.*; replace the record with put\(\), or delete it/);
  await expect(client.bucket('broken', { indexes }).reindex()).rejects.toMatchObject(error);
});

it('shows no index key in an enclosing bucket', async () => {
  const shop = client.bucket('{shop}');
  const users = client.bucket('{shop}/users', { indexes });
  await using single = shop.watch();
  await using batched = shop.watch();
  await Promise.all([single.ready, batched.ready]);
  await client.atomic().in(users).put('ada', { email: 'a' }).put('ben', { email: 'b' }).commit();
  await users.touch('ada', 60_000);
  const keys = ['users/ada', 'users/ben'];
  const limit = 2;
  for (const records of [shop.scan(), shop.scan({ limit }), shop.keys({ limit }), shop.keys({ snapshot: true })])
    expect(await keysOf(records)).toEqual(keys);
  expect(await shop.page({ limit })).toMatchObject({ records: { length: 2 }, cursor: undefined });
  expect(await shop.count()).toBe(2);
  expect(await keysOf(shop.history({ limit }))).toEqual(keys.toReversed());
  await using mirror = await shop.mirror();
  expect([mirror.size, mirror.invalid.size]).toEqual([2, 0]);

  const events = keys.map((key, at) => ({ type: 'put', key, hasMore: at === 0 }));
  const { value: first } = await single.next();
  expect(single.cursor).toBe(first.cursor);
  expect([first, (await single.next()).value]).toMatchObject(events);
  expect((await batched.batches().next()).value).toMatchObject(events);
});
