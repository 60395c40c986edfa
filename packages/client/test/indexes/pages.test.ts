/** `page()`, `count()` and the types of bounds. */
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { richJson } from '../../src/index.ts';
import { collect, refusal, sharedCluster } from '../shared-cluster.ts';
import { indexes, keysOf } from './support.ts';

const cluster = await sharedCluster();
const client = await cluster.connect();
let count = 0;
const newBucket = (options) => client.bucket(`b${(count += 1)}`, options);

async function pagesOf(source, options): Promise<string[][]> {
  const pages: string[][] = [];
  let cursor: string | null | undefined = null;
  do {
    const page = await source.page({ ...options, cursor });
    pages.push(page.records.map(({ key }) => key));
    cursor = page.cursor;
  } while (cursor !== undefined);
  return pages;
}

describe('pages and counts', () => {
  it('equal a filtered list, and have each record once', async () => {
    const tag = fc.constantFrom('a', 'ab', 'b', 'c', `${'x'.repeat(600)}1`, `${'x'.repeat(600)}2`);
    const rows = fc.sample(fc.uniqueArray(tag, { maxLength: 3 }), { seed: 1, numRuns: 12 });
    const posts = newBucket({ indexes: { tags: { keys: (post) => post.tags } } });
    await posts.reindex();
    for (const [at, tags] of rows.entries())
      await (at % 3 === 0 ? client.bucket(posts.name) : posts).put(`p${10 + at}`, { tags });
    const range = fc.record({ value: tag, prefix: tag, from: tag, reverse: fc.boolean() }, { requiredKeys: [] });
    const property = fc.asyncProperty(range, fc.integer({ min: 1, max: 5 }), async ({ reverse, ...range }, limit) => {
      const { value, prefix = '', from = '' } = range;
      const isWanted = (each: string) => each === (value ?? each) && each.startsWith(prefix) && each >= from;
      const ranks = rows.flatMap((tags, at) => tags.filter(isWanted).map((each) => `${each} p${10 + at}`)).sort();
      const expected = [...new Set((reverse ? ranks.reverse() : ranks).map((rank) => rank.split(' ')[1]))];
      const pages = await pagesOf(posts.index('tags'), { ...range, reverse, limit });
      expect(pages.flat()).toEqual(expected);
      expect(pages).toHaveLength(Math.max(1, Math.ceil(expected.length / limit)));
      expect(await posts.index('tags').count(range)).toBe(expected.length);
    });
    await fc.assert(property, { seed: 1, numRuns: 40 });
  });

  it('refuse a missing value and a limit of 0', async () => {
    const team = newBucket({ indexes }).index('team');
    for (const call of [team.count({ value: undefined }), team.page({ limit: 0 }), team.count({ limit: 1 })])
      await expect(call).rejects.toMatchObject(refusal('bad-request'));
  });

  it('of a bucket go on after a key that is only its prefix', async () => {
    const users = newBucket({});
    for (const key of ['', 'a']) await client.put(`${users.name}/${key}`, '{}');
    expect(await pagesOf(users, { limit: 1 })).toEqual([[''], ['a']]);
  });

  it('of a bucket go on after a key that is not UTF-8', async () => {
    const users = newBucket({});
    for (const byte of [0x61, 0x80, 0xfe, 0xff])
      await client.put(Buffer.of(...Buffer.from(`${users.name}/`), byte), '{}');
    for (const reverse of [false, true]) expect(await pagesOf(users, { limit: 1, reverse })).toHaveLength(4);
  });

  it('of a bucket follow its keys', async () => {
    const users = newBucket({});
    for (const key of ['a', 'b1', 'b2', 'b3']) await users.put(key, {});
    expect(await pagesOf(users, { prefix: 'b', limit: 2, reverse: true })).toEqual([['b3', 'b2'], ['b1']]);
    const { cursor } = await users.page({ limit: 1 });
    await expect(users.page({ prefix: 'b', cursor })).rejects.toMatchObject(refusal('bad-cursor', /another/));
  });
});

describe("a page's cursor", () => {
  it('shows nothing, and fits only its query, on any client', async () => {
    const users = client.namespace('tenant/').bucket('users', { indexes });
    for (const key of ['ada', 'ben', 'cy']) await users.put(key, { email: `${key}@example.com`, team: 'x' });
    const team = users.index('team');
    const query = { value: 'x', limit: 1 };
    const { cursor, records } = await team.page(query);
    expect(Object.keys(records[0])).toEqual(['key', 'value', 'version', 'served']);
    expect(cursor).toMatch(/^[\w-]{1,100}$/);
    expect(Buffer.from(cursor, 'base64url').toString('latin1')).not.toMatch(/tenant|users|ada,/);
    const altered = [cursor.slice(0, -4), `${cursor}AAAA`, `${cursor} `, '', 'sx,ada,', 'A'.repeat(5000), 7, [cursor]];
    const misuses = [
      ...altered.map((each) => () => team.page({ ...query, cursor: each })),
      () => team.page({ cursor }),
      () => team.page({ value: 'y', cursor }),
      () => team.page({ ...query, reverse: true, cursor }),
      () => users.index('email').page({ ...query, cursor }),
      () =>
        client
          .bucket('other/users', { indexes })
          .index('team')
          .page({ ...query, cursor }),
    ];
    for (const misuse of misuses)
      await expect(misuse()).rejects.toMatchObject(refusal('bad-cursor', /the index "\w+".*start again/));
    await users.delete('ada');
    const next = await cluster.client.bucket('tenant/users', { indexes }).index('team').page({ value: 'x', cursor });
    expect(next).toMatchObject({ records: [{ key: 'ben' }, { key: 'cy' }], cursor: undefined });
  });

  it('is refused by a scan, whatever its nonce is', async () => {
    const users = newBucket({ indexes });
    for (const key of ['ada', 'ben']) await users.put(key, { team: 'x' });
    const team = users.index('team');
    for (const { cursor } of await Promise.all(Array.from({ length: 50 }, () => team.page({ limit: 1 }))))
      await expect(collect(team.scan({ cursor }))).rejects.toMatchObject(refusal('bad-cursor', /cursor of a record/));
  });

  it('stays short for a long value, and goes stale only among almost equal ones', async () => {
    const users = newBucket({ indexes });
    const long = 'x'.repeat(5000);
    for (const email of [`a${long}`, `b${long}1`, `b${long}2`]) await users.put(email[0] + email.at(-1), { email });
    const email = users.index('email');
    const first = await email.page({ limit: 1 });
    expect(first.cursor.length).toBeLessThan(1000);
    await users.delete('ax');
    const second = await email.page({ limit: 1, cursor: first.cursor });
    expect(second.records).toMatchObject([{ key: 'b1' }]);
    await users.delete('b1');
    await expect(email.page({ cursor: second.cursor })).rejects.toMatchObject(refusal('bad-cursor', /stale/));
  });

  it('finds its place if its record has several almost equal long values', async () => {
    const posts = newBucket({ indexes: { tags: { keys: (post) => post.tags } } });
    const tags = [1, 2].map((end) => 'x'.repeat(600) + end);
    for (const key of ['a', 'b']) await posts.put(key, { tags });
    expect(await pagesOf(posts.index('tags'), { value: tags[1], limit: 1 })).toEqual([['a'], ['b']]);
  });
});

describe('a value or bound of another type', () => {
  async function indexOf(...values: unknown[]) {
    const bucket = newBucket({ codec: richJson(), indexes: { at: { key: (row) => row.at } } });
    for (const [key, at] of values.entries()) await bucket.put(String(key), { at });
    return bucket.index('at');
  }

  it.each([
    [new Date(5), { from: '1970-01-01' }, /from is a string, but the index "at".* holds dates; pass a date/],
    [new Date(5), { to: 7 }, /to is a number/],
    [new Date(5), { from: new Date(0), to: '1971' }, /to is a string/],
    [5, { from: 1n }, /from is a bigint/],
    ['5', { from: 1, to: 9 }, /holds strings/],
    [['a', 5], { prefix: 'a' }, /prefix is a string.* holds tuples/],
    ['a', { prefix: ['a'] }, /prefix is a tuple/],
    [[-70n, true, 5], { from: [-70n, true, '1'] }, /part 3 of from is a string.* holds numbers there/],
  ])('is refused for %o with %o', async (value, range, message) => {
    const index = await indexOf(value);
    for (const call of [() => collect(index.scan(range)), () => index.count(range), () => index.page(range)])
      await expect(call()).rejects.toMatchObject(refusal('bad-request', message));
  });

  it.each([
    [5, '5', /the value is a string, but the index "at".* holds numbers; pass a number/],
    [['a', 5], 'a', /the value is a string.* holds tuples/],
    ['a', ['a'], /the value is a tuple/],
    [['a', 5], ['a', '5'], /part 2 of the value is a string.* holds numbers there/],
    [['a', 5], ['a'], /shorter tuple.*option prefix/],
    [['a', 5], ['a', 5, 6], /longer tuple.*leave out part 3/],
  ])('is refused for %o with the value %o', async (at, value, message) => {
    const bucket = newBucket({ indexes: { at: { unique: true, key: (row) => row.at } } });
    await bucket.put('only', { at });
    const index = bucket.index('at');
    const inTransaction = () => client.transaction((tx) => tx.in(bucket).index('at').get(value));
    for (const call of [() => index.get(value), () => index.getAll(value), () => index.count({ value }), inTransaction])
      await expect(call()).rejects.toMatchObject(refusal('bad-request', message));
  });

  it('is accepted if the index is empty, or also holds its type', async () => {
    expect(await (await indexOf()).count({ from: 1 })).toBe(0);
    expect(await (await indexOf(['a'], ['a', 1], ['a', 1, 2])).getAll(['a', 2])).toEqual([]);
    expect(await (await indexOf(['a'])).count({ from: ['a', 1] })).toBe(0);
    const mixed = await indexOf(1, 'a', ['colour', 'red'], ['size', 5]);
    expect(await keysOf(mixed.scan({ from: 0, to: 'b' }))).toEqual(['0', '1']);
    expect(await keysOf(mixed.scan({ prefix: 'z' }))).toEqual([]);
    expect(await keysOf(mixed.scan({ from: ['colour', 'a'], to: ['size', 9] }))).toEqual(['2', '3']);
    expect(await keysOf(mixed.scan({ prefix: ['weight', 1] }))).toEqual([]);
  });
});
