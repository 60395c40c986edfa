/** Indexes and quotas while their one partition splits. */
import { eventually, registrationOf } from '@kvorum/test-support/indexes';
import { split } from '@kvorum/test-support/split';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { refusal } from '../shared-cluster.ts';
import { entriesOf, indexes, keysOf } from './support.ts';

const KEYS = Array.from({ length: 300 }, (_, at) => `u${100 + at}`);
const userOf = (key: string) => ({ email: key, team: 'red' });

/** The operator's client splits, so the application's client keeps the former layout until it is refused. */
async function setUp() {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  onTestFinished(() => cluster.close());
  const client = await cluster.connect();
  const users = client.bucket('users', { indexes });
  await users.reindex();
  return { operator: cluster.client, client, users, plain: cluster.client.bucket('users') };
}

it('keeps entries, lists and marks, so that look-ups find every record and no entry stays behind', async () => {
  const { operator, client, users, plain } = await setUp();
  await Promise.all(KEYS.map((key, at) => (at % 3 === 0 ? plain : users).put(key, userOf(key))));
  await split(operator, 4);
  expect((await registrationOf(operator, users)).marked).toHaveLength(100);
  expect(await users.index('email').get('u103')).toMatchObject({ key: 'u103' });
  expect(await keysOf(users.index('team').getAll('red'))).toEqual(KEYS);
  await eventually(async () =>
    expect(await registrationOf(client, users)).toEqual({ states: ['verified'], marked: [] }),
  );
  await operator.deletePrefix('users/');
  await eventually(async () => expect(await entriesOf(client, 'users')).toEqual([]));
});

it.each([false, true])('continues a scan after a split, with reverse %s', async (reverse) => {
  const { operator, users, plain } = await setUp();
  const keys = Array.from({ length: 1200 }, (_, at) => `u${1000 + at}`);
  const patient = { timeoutMs: 120_000 };
  await Promise.all(keys.map((key, at) => (at % 50 === 0 ? plain : users).put(key, userOf(key), patient)));
  const found: string[] = [];
  for await (const { key } of users.index('email').scan({ reverse }))
    if (found.push(key) === 10) await split(operator, 3);
  expect(found).toEqual(reverse ? keys.toReversed() : keys);
});

it('refuses a value that an unaware writer has stored in a new partition', async () => {
  const { operator, users, plain } = await setUp();
  await split(operator, 16);
  await plain.put('first', userOf('taken'));
  const claims = ['a', 'b', 'c'].map((key) => users.put(key, userOf('taken')).catch((error: unknown) => error));
  expect(await Promise.all(claims)).toMatchObject(Array(3).fill(refusal('unique-violation')));
});

it('gives an entry the TTL that its record got after a split, while a write was keeping the TTL', async () => {
  const { operator, client, users } = await setUp();
  await users.put('ada', {}, { ttlMs: 60_000 });
  const persist = async () => {
    await split(operator, 16);
    await operator.bucket('users', { indexes }).persist('ada');
  };
  let persisted: Promise<void> | undefined;
  const submit = client.context().submit.bind(client.context());
  client.context().submit = async (operation, ...rest) => {
    const reply = await submit(operation, ...rest);
    if (operation.type === 'ttl') await (persisted ??= persist());
    return reply;
  };
  await users.put('ada', { email: 'b' }, { keepTtl: true });
  const ttls = (await entriesOf(client, 'users')).map(async (entry) => (await client.ttl(entry))?.expiresInMs);
  expect([persisted !== undefined, await Promise.all(ttls)]).toEqual([true, [undefined]]);
});

it.each(['touch', 'persist'] as const)('does not repeat an idempotent %s that a split has rerouted', async (method) => {
  const { operator, client, users, plain } = await setUp();
  const keys = KEYS.slice(0, 8);
  const change = (key: string) =>
    method === 'touch'
      ? users.touch(key, 60_000, { idempotencyKey: key })
      : users.persist(key, { idempotencyKey: key });
  for (const key of keys) await users.put(key, userOf(key), { ttlMs: 60_000 });
  let splitting: Promise<void> | undefined;
  const call = client.context().call.bind(client.context());
  client.context().call = (...rest) => (splitting ??= split(operator, 4)).then(() => call(...rest));
  await Promise.all(keys.map(change));
  await Promise.all(keys.map((key) => plain.touch(key, 600_000)));
  await Promise.all(keys.map(change));
  for (const key of keys) expect((await plain.ttl(key))?.expiresInMs).toBeGreaterThan(60_000);
});

it('finishes a reindex that spans a split', async () => {
  const { operator, client, plain } = await setUp();
  await Promise.all(KEYS.map((key) => plain.put(key, userOf(key))));
  const users = client.bucket('users', { indexes: { fresh: indexes.email } });
  let splitting: Promise<void> | undefined;
  expect(await users.reindex({ onProgress: () => (splitting ??= split(operator, 2)) })).toMatchObject({ records: 300 });
  expect(await registrationOf(client, users)).toEqual({ states: ['verified'], marked: [] });
});

it('counts a quota again, and keeps enforcing it', async () => {
  const { operator, client } = await setUp();
  await Promise.all(KEYS.map((key) => client.put(`q/${key}`, '')));
  await client.cluster.setQuota('q/', { keys: 301 });
  await split(operator, 4);
  await eventually(async () => expect(await client.cluster.quotas()).toMatchObject([{ keys: 300, isEstimate: false }]));
  await client.put('q/last', '');
  await expect(client.put('q/beyond', '')).rejects.toMatchObject(refusal('too-large', /quota/));
});
