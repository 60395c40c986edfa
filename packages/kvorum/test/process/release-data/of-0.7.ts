/** What release 0.7 stored. No check calls `reindex()`, because an upgrade must not need it. */
import type { Client, Namespace } from '@kvorum/client';
import { richJson } from '@kvorum/client';
import { expect } from 'vitest';
import { entriesOf, eventually, verified } from '@kvorum/test-support/indexes';
import type { Opened } from '../support/release-fixtures.ts';
import { keysOf, range } from '../support/release-fixtures.ts';

const DAY_MS = 86_400_000;
const TTL_MS = 3650 * DAY_MS;

/** The indexed values of the bucket `types`, in ascending order. Its keys descend from 9. */
const VALUES_BY_TYPE = {
  text: ['', 'a', 'a\0', 'a/b', 'a{b}', 'ä', '😀'],
  number: [-1e300, -2, -0.5, 0, 0.5, 10, 1e300],
  bigint: [-(2n ** 62n), -256n, -1n, 0n, 255n, 256n, 2n ** 62n],
  date: [-DAY_MS, -1, 0, 1, 1000, 1e12, 4e12].map((ms) => new Date(ms)),
  flag: [false, true],
};

function usersOf(db: Namespace) {
  return db.bucket('users', {
    indexes: {
      email: { unique: true, key: (user) => user.email },
      team: { key: (user) => user.team },
      teamAndAge: { key: (user) => [user.team, user.age] },
    },
  });
}

/** Of 40 users, every tenth was deleted, the next has a new address and team, and the one after has no address. */
async function expectUsers(db: Namespace, prefix: string): Promise<void> {
  const users = usersOf(db);
  const named = (...numbers: number[]) => numbers.map((i) => prefix + i);
  const holderOf = async (name: string) => (await users.index('email').get(`${name}@example.com`))?.key;
  expect(await users.count()).toBe(36);
  expect(await Promise.all(range(40, (i) => holderOf(`user${i}`)))).toEqual(
    range(40, (i) => (i % 10 < 3 ? undefined : prefix + i)),
  );
  expect((await keysOf(users.index('team').getAll('green'))).sort()).toEqual(named(1, 11, 21, 31));
  const someReds = users.index('teamAndAge').scan({ from: ['red', -7.5], to: ['red', 10.5] });
  expect(await keysOf(someReds)).toEqual(named(15, 18, 24));

  const heir = { email: 'user3@example.com', team: 'gold', age: 1 };
  await expect(users.create('heir', heir)).rejects.toMatchObject({ code: 'unique-violation', holder: `${prefix}3` });
  await users.update(`${prefix}3`, (user) => ({ ...user, email: 'new@example.com' }));
  await users.create('heir', heir);
  expect([await holderOf('new'), await holderOf('user3')]).toEqual([`${prefix}3`, 'heir']);
}

/** The earlier checks have started the migration. After it, the indexes follow a writer that lacks them. */
export async function expectMigration({ client }: Opened): Promise<void> {
  for (const db of [client, client.namespace('shop/')]) {
    const users = usersOf(db);
    await verified(client, users);
    await db.bucket('users').put('unaware', { email: 'unaware@example.com', team: 'green', age: 2 });
    expect((await users.index('email').get('unaware@example.com'))?.key).toBe('unaware');
    expect(await keysOf(users.index('team').getAll('green'))).toContain('unaware');
    await db.deletePrefix('users/');
    await eventually(async () => expect(await entriesOf(db, 'users')).toEqual([]));
  }
}

async function expectEveryType(client: Client): Promise<void> {
  const names = Object.keys(VALUES_BY_TYPE);
  const indexes = Object.fromEntries(names.map((name) => [name, { unique: true, key: (record) => record[name] }]));
  const types = client.bucket('types', { codec: richJson(), indexes });
  for (const [name, values] of Object.entries(VALUES_BY_TYPE)) {
    const keys = values.map((_, i) => `${9 - i}`);
    expect(await keysOf(types.index(name).scan({ from: values[0] })), name).toEqual(keys);
    expect(await keysOf(Promise.all(values.map((value) => types.index(name).get(value)))), name).toEqual(keys);
  }
}

/** No key expires before its time. One day allows for the difference between two machines' clocks. */
async function expectTtls(client: Client): Promise<void> {
  const leftMs = Number((await client.get('written-ms'))?.text) + TTL_MS - Date.now() - DAY_MS;
  for (const key of ['decade/native', 'decade/redis']) {
    const ttl = await client.ttl(key);
    expect(ttl?.expiresInMs, key).toBeGreaterThan(leftMs);
    expect(ttl?.expiresInMs, key).toBeLessThanOrEqual(TTL_MS);
  }
}

export async function expectData({ client, redis }: Opened): Promise<void> {
  await expectUsers(client, 'u');
  await expectUsers(client.namespace('shop/'), 's');
  await expectEveryType(client);
  await expectTtls(client);
  expect(await redis.geodist('towns', 'lund', 'malmo', 'km')).toBe('16.1541');
}
