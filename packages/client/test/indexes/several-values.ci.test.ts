/** Indexes that are declared with `keys`. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { InvalidValueError, richJson } from '../../src/index.ts';
import { outcomeOf, refusal, sharedCluster } from '../shared-cluster.ts';
import { entriesOf, keysOf } from './support.ts';

interface Post {
  readonly tags?: unknown;
  readonly slugs?: string[];
}

const { client } = await sharedCluster();
const indexes = {
  tag: { keys: (post: Post) => post.tags },
  slug: { unique: true, keys: (post: Post) => new Set(post.slugs) },
};
let count = 0;
const newBucket = () => client.bucket(`b${(count += 1)}`, { codec: richJson(), indexes });
const numbered = (length: number, start = '') => Array.from({ length }, (_, at) => `${start}${at}`);

describe('an index with several values per record', () => {
  it('finds a record under each value, and follows its changes', async () => {
    const posts = newBucket();
    await posts.put('one', { tags: ['a', 'b', 'a', null, ['c', 1], ['c', undefined]] });
    await posts.put('two', { tags: ['b'] });
    await posts.put('none', { tags: [] });
    expect(await entriesOf(client, posts.name)).toHaveLength(5);
    expect(await keysOf(posts.index('tag').getAll('b'))).toEqual(['one', 'two']);
    expect(await keysOf(posts.index('tag').getAll(['c', 1]))).toEqual(['one']);
    expect(await keysOf(posts.index('tag').scan())).toEqual(['one', 'two']);

    await posts.update('one', () => ({ tags: ['b', 'd'] }));
    expect(await keysOf(posts.index('tag').getAll('a'))).toEqual([]);
    expect(await keysOf(posts.index('tag').getAll('d'))).toEqual(['one']);
    await posts.delete('two');
    expect(await entriesOf(client, posts.name)).toHaveLength(2);
  });

  it('gives each unique value to one record', async () => {
    const posts = newBucket();
    await posts.put('one', { slugs: ['a', 'b', 'b'] });
    const taken = { ...refusal('unique-violation'), index: 'slug', key: 'two', holder: 'one' };
    await expect(posts.create('two', { slugs: ['c', 'b'] })).rejects.toMatchObject(taken);
    expect(await posts.index('slug').get('c')).toBeUndefined();
    await client
      .atomic()
      .in(posts)
      .put('two', { slugs: ['c', 'b'] })
      .put('one', { slugs: ['a'] })
      .commit();
    const holders = await Promise.all(['a', 'b', 'c'].map((slug) => posts.index('slug').get(slug)));
    expect(holders.map((holder) => holder?.key)).toEqual(['one', 'two', 'two']);
  });

  it('is another index than one that is declared with key under its name', async () => {
    const before = client.bucket('renamed', { indexes: { tag: { key: (post: Post) => post.tags } } });
    await before.put('one', { tags: ['a', 'b'] });
    const posts = client.bucket('renamed', { indexes });
    expect(await keysOf(posts.index('tag').getAll('a'))).toEqual(['one']);
    await posts.reindex();
    expect(await keysOf(posts.index('tag').getAll('a'))).toEqual(['one']);
    expect(await keysOf(before.index('tag').getAll(['a', 'b']))).toEqual(['one']);
    expect(await posts.reindex({ drop: ['tag'] })).toMatchObject({ dropped: ['tag'] });
    expect(await entriesOf(client, 'renamed')).toHaveLength(2);
  });

  it.each([
    ['too many values', numbered(1001), /"tag" gives the record 1001 values, and the limit is 1000; return fewer/],
    ['too long values', numbered(250, 'x'.repeat(600)), /"tag" .* entries take \d+ bytes.*; return fewer or shorter/],
    ['one value in place of a list', 'a', /"tag" failed \(keys must return an array or a set/],
    ['a value that no index holds', [{}], /"tag" failed \(an index holds strings/],
  ])('refuses %s', async (_, tags, message) => {
    const posts = newBucket();
    const error = await posts.put('one', { tags }).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(InvalidValueError);
    expect(error).toMatchObject({ ...refusal('invalid-value', message), key: 'one' });
    expect(await posts.count()).toBe(0);
  });

  it('does not read a record again for its further values once a scan has returned it', async () => {
    const keys = vi.fn((post: Post) => post.tags);
    const posts = client.bucket('scanned', { indexes: { tag: { keys } } });
    await posts.put('one', { tags: numbered(200) });
    keys.mockClear();
    expect(await keysOf(posts.index('tag').scan())).toEqual(['one']);
    expect(keys.mock.calls.length).toBeLessThan(100);
  });

  it('reads the entries of many new unique values a few at a time', async () => {
    const posts = newBucket();
    await posts.put('one', { slugs: ['taken'] });
    const context = client.context();
    const submit = context.submit.bind(context);
    const inFlight = { now: 0, most: 0 };
    const spy = vi.spyOn(context, 'submit').mockImplementation((operation, ...rest) => {
      if (operation.type !== 'index-entry') return submit(operation, ...rest);
      inFlight.now += 1;
      inFlight.most = Math.max(inFlight.most, inFlight.now);
      return submit(operation, ...rest).finally(() => (inFlight.now -= 1));
    });
    onTestFinished(() => spy.mockRestore());
    const claim = posts.update('two', () => ({ slugs: [...numbered(150), 'taken'] }));
    await expect(claim).rejects.toMatchObject({ code: 'unique-violation', holder: 'one' });
    expect(inFlight.most).toBe(64);
  });

  it('names the entries if they make a transaction too large', async () => {
    const posts = newBucket();
    const tags = numbered(200, 'x'.repeat(500));
    const writing = client.transaction((tx) => {
      for (const key of numbered(12)) tx.in(posts).put(key, { tags });
    });
    const error = refusal('too-large', /the limit is \d+.*entries of indexes, so write fewer records/);
    await expect(writing).rejects.toMatchObject({ ...error, reason: 'request-size' });
  });

  it('refuses a declaration with both key and keys', async () => {
    const declare = () => client.bucket('both', { indexes: { tag: { key: () => 1, keys: () => [1] } } });
    await expect(outcomeOf(declare)).rejects.toMatchObject(refusal('bad-request', /keys takes the place of key/));
  });
});
