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
