/** What release 0.8 stored before and after a split. The checks end by changing the data. */
import { Readable } from 'node:stream';
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';
import type { Opened } from '../support/release-fixtures.ts';
import { keysOf, range } from '../support/release-fixtures.ts';

const DAY_MS = 86_400_000;
const DECADE_MS = 3650 * DAY_MS;
/** The TTL of the key `brief`, and a minute. */
const BRIEF_MS = 240_000;
const MEMBERS = range(200, (i) => `member-${i}`.padEnd(30, '.'));
const SETTINGS = range(8, (i) => `config/${i}`);
const FEED = range(8, (i) => `feed/${i}`);

/** What happened to each of 24 users. A writer without the indexes made the changes, the drops and the slips. */
const FATES = ['deleted', 'moved', 'added', 'changed early', 'changed late', 'dropped', 'slipped', 'kept'];
const firstUser = (i: number) => ({
  email: `user${i}@example.com`,
  team: ['red', 'redder', 'blå'][i % 3],
  age: (i - 10) * 1.5,
});
const tagsOf = (i: number): string[] =>
  ({ 1: ['all', 'new'], 6: ['all', 'new', 'odd'], 7: [] })[i] ?? ['all', i % 2 === 1 ? 'odd' : 'even'];

function lastUser(i: number) {
  const fate = FATES[i % FATES.length];
  if (/deleted|dropped/.test(fate)) return undefined;
  return /moved|changed/.test(fate) ? { ...firstUser(i), email: `moved${i}@example.com`, team: 'green' } : firstUser(i);
}

/** The same bucket at the top and in a namespace, with the same addresses under other keys. */
function userBucketsOf(client: Client) {
  const indexes = {
    email: { unique: true, key: (user) => user.email },
    teamAndAge: { key: (user) => [user.team, user.age] },
  };
  return Object.entries({ u: client, s: client.namespace('shop/') }).map(([prefix, parent]) => ({
    prefix,
    users: parent.bucket('users', { indexes }),
    unaware: parent.bucket('users'),
  }));
}

const postsOf = (client: Client) => client.bucket('posts', { indexes: { tag: { keys: (post) => post.tags } } });
const tagged = async (client: Client, tag: string) => (await keysOf(postsOf(client).index('tag').getAll(tag))).sort();
const textOf = async (client: Client, key: string) => (await client.get(key))?.text;

/** A node counts at most 30 days of one outage. One day allows for the difference between two machines' clocks. */
async function expectDecade(client: Client, key: string): Promise<void> {
  const ageMs = Date.now() - Number(await textOf(client, 'written-ms'));
  const leftMs = (await client.ttl(key))?.expiresInMs;
  expect(leftMs, key).toBeGreaterThan(DECADE_MS - Math.max(ageMs, 0) - DAY_MS);
  expect(leftMs, key).toBeLessThan(DECADE_MS - Math.min(ageMs, 30 * DAY_MS) + DAY_MS);
}

export async function expectTtls({ client }: Opened): Promise<void> {
  const isDue = Date.now() > Number(await textOf(client, 'brief-ms')) + BRIEF_MS;
  if (isDue) expect(await client.get('brief')).toBeUndefined();
  for (const key of ['decade/before', 'decade/after']) await expectDecade(client, key);
}

/** An export does not say which records are unsettled. An upgrade or a restore must not need this. */
export async function reindex({ client }: Opened): Promise<void> {
  for (const bucket of [...userBucketsOf(client).map(({ users }) => users), postsOf(client)]) await bucket.reindex();
}

export async function expectIndexes({ client }: Opened): Promise<void> {
  for (const { prefix, users } of userBucketsOf(client)) {
    // The first use of an index must already find the unsettled records.
    await expect(users.create('copy', { ...firstUser(7), email: lastUser(6).email })).rejects.toMatchObject({
      code: 'unique-violation',
      holder: `${prefix}6`,
    });
    const records = range(24, (i) => ({ key: prefix + i, value: lastUser(i) }));
    for (const team of ['green', 'red', 'redder', 'blå', 'none']) {
      const members = records.filter(({ value }) => value?.team === team).map(({ key }) => key);
      expect(await keysOf(users.index('teamAndAge').scan({ prefix: [team] }))).toEqual(members);
    }
    for (const [i, { key, value }] of records.entries()) {
      expect((await users.get(key))?.value).toEqual(value);
      for (const email of [`user${i}@example.com`, `moved${i}@example.com`])
        expect((await users.index('email').get(email))?.key).toBe(value?.email === email ? key : undefined);
    }
    expect(await users.index('email').count({ prefix: 'moved' })).toBe(9);
  }
  // The tuple of this record lacks a part.
  expect((await userBucketsOf(client)[0].users.get('ageless'))?.value).toEqual({ team: 'solo' });
  for (const tag of ['new', 'all', 'odd', 'even'])
    expect(await tagged(client, tag)).toEqual(range(8, (i) => (tagsOf(i).includes(tag) ? [`p${i}`] : [])).flat());
}

export async function expectValues({ client, redis }: Opened): Promise<void> {
  expect(await textOf(client, 'ledger/big')).toBe('{"id":1234567890123456789}');
  expect(await redis.lrange('paged/list', 0, -1)).toEqual(MEMBERS);
  expect(await redis.hgetall('paged/hash')).toEqual(Object.fromEntries(MEMBERS.map((member, i) => [member, `${i}`])));
  expect([await redis.lpop('paged/list'), await redis.rpush('paged/list', 'new')]).toEqual([MEMBERS[0], 200]);
  expect([await redis.hdel('paged/hash', ...MEMBERS.slice(100)), await redis.hlen('paged/hash')]).toEqual([100, 100]);
}

export async function expectCursors({ client }: Opened): Promise<void> {
  const posts = postsOf(client);
  const ofIndex = await posts
    .index('tag')
    .page({ value: 'all', limit: 3, cursor: await textOf(client, 'cursor/index-page') });
  expect(await keysOf(ofIndex.records)).toEqual(['p3', 'p4', 'p5']);
  const ofBucket = await posts.page({ limit: 5, cursor: await textOf(client, 'cursor/bucket-page') });
  expect(await keysOf(ofBucket.records)).toEqual(['p5', 'p6', 'p7']);
  const watch = client.watch({ prefix: 'feed/', from: await textOf(client, 'cursor/watch-after') });
  const puts = Readable.from(watch).filter(({ type }) => type === 'put');
  const changes = await puts.take(FEED.length).toArray();
  expect(changes.map(({ keyText, text }) => `${keyText} ${text}`).sort()).toEqual(FEED.map((key) => `${key} after`));
}

/** Both reverts reach back to before the split. */
export async function expectHistory({ client }: Opened): Promise<void> {
  const to = await textOf(client, 'moment');
  expect(await client.revertPrefix('config/', { to })).toMatchObject({ restored: 8, deleted: 1, skipped: 0 });
  expect(await Promise.all(SETTINGS.map((key) => textOf(client, key)))).toEqual(SETTINGS.map(() => 'good'));
  await client.revert('pool/size', Number(await textOf(client, 'pool/version')));
  expect(await textOf(client, 'pool/size')).toBe('20');
  await expectDecade(client, 'pool/size');
}

/** Writes find and replace the entries that the release stored for a record. */
export async function expectWrites({ client }: Opened): Promise<void> {
  for (const { prefix, users, unaware } of userBucketsOf(client)) {
    await users.update(`${prefix}3`, (user) => ({ ...user, email: 'new@example.com', team: 'gold' }));
    await users.delete(`${prefix}7`);
    // These addresses were given up by a delete, a move, an unaware change, an unaware delete, and the delete above.
    for (const i of [0, 1, 4, 5, 7]) await users.create(`heir${i}`, { ...firstUser(i), team: 'gold' });
    await expect(users.put(`${prefix}2`, lastUser(4))).rejects.toMatchObject({ holder: `${prefix}4` });
    await unaware.put(`${prefix}15`, { ...firstUser(15), email: 'later@example.com', team: 'gold' });
    const gold = ['heir0', 'heir1', `${prefix}3`, 'heir4', 'heir5', 'heir7', `${prefix}15`];
    expect(await keysOf(users.index('teamAndAge').scan({ prefix: ['gold'] }))).toEqual(gold);
  }
  await postsOf(client).put('p6', { tags: ['even'] });
  await postsOf(client).delete('p0');
  expect([await tagged(client, 'new'), await tagged(client, 'even')]).toEqual([['p1'], ['p2', 'p4', 'p6']]);
}
