import { startTestCluster } from '@kvorum/testing';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createIdempotencyKey } from '../src/index.ts';
import { collect } from './shared-cluster.ts';

/** A sole node leads every partition, so its quotas are exact. */
const single = await startTestCluster({ nodes: 1, partitions: 4 });
afterAll(() => single.close());
const { client } = single;

const FULL = { code: 'too-large', outcome: 'not-applied', message: expect.stringContaining('quota exceeded') };
const times = (count, call) => Array.from({ length: count }, (_, at) => call(at));
const eventually = (call) => vi.waitFor(call, { timeout: 30_000 });

async function ownCluster(options) {
  const cluster = await startTestCluster(options);
  onTestFinished(() => cluster.close());
  return cluster;
}

describe('a quota', () => {
  it('refuses only writes that add keys or bytes, and has room again after a delete', async () => {
    await client.cluster.setQuota('a/', { keys: 10, bytes: 100 });
    const puts = await Promise.allSettled(times(30, (at) => client.put(`a/${10 + at}`, '1')));
    expect(puts.filter(({ status }) => status === 'fulfilled')).toHaveLength(10);
    await expect(client.put('a/new', '')).rejects.toThrow(
      '"a/" holds 10 keys, and its limit of 10 keys has no room for 1 key more',
    );
    const [{ key }] = await collect(client.keys({ prefix: 'a/' }));
    await expect(client.put(key, 'x'.repeat(60))).rejects.toThrow('holds 50 B, and its limit of 100 B');
    await expect(client.add('a/counter', 1)).rejects.toMatchObject(FULL);
    await Promise.all([
      client.put(key, '2', { ttlMs: 60_000 }),
      client.put('other', 'v'),
      client.mutex('a/lock').run(() => 0),
    ]);
    await client.add(key, 1);
    await client.delete(key);
    await eventually(() => client.put('a/new', ''));
  });

  it('is batched with concurrent quota changes, of which only the invalid ones fail', async () => {
    const { client: own } = await ownCluster({ nodes: 1, partitions: 1 });
    const set = (at) => own.cluster.setQuota(at === 9 ? '' : `${at}/`, { keys: 1 }, { timeoutMs: 60_000 });
    const results = await Promise.allSettled(times(258, set));
    expect(results.filter(({ status }) => status === 'rejected')).toHaveLength(2);
    expect(await own.cluster.quotas()).toHaveLength(256);
    expect(own.layout.epoch).toBeLessThan(64);
  });

  it('counts existing keys, and allows overwrites but no new key above its limit', async () => {
    await Promise.all(times(5000, (at) => client.put(`b/${10_000 + at}`, 'abc')));
    const quota = { prefix: 'b/', keys: 5000, bytes: 50_000, bytesMax: 100, isEstimate: false };
    expect(await client.cluster.setQuota('b/', { bytes: 100 })).toEqual(quota);
    expect(await client.cluster.setQuota('b/', { keys: 7 })).toEqual({ ...quota, keysMax: 7 });
    await expect(client.put('b/new', '')).rejects.toMatchObject(FULL);
    await client.put('b/10000', 'xyz');
    expect(await client.cluster.setQuota('b/', null)).toBeUndefined();
    await client.put('b/new', '');
  });

  it('applies beside one that overlaps it, and refuses a transaction whole', async () => {
    await client.cluster.setQuota('c/', { keys: 6 });
    await client.cluster.setQuota('c/in/', { keys: 1 });
    await client.put('c/in/1', '');
    await expect(client.put('c/in/2', '')).rejects.toThrow('"c/in/"');
    const crossing = client.atomic().put('c-outside', '');
    times(6, (at) => crossing.put(`c/${at}`, ''));
    await expect(crossing.commit()).rejects.toMatchObject(FULL);
    expect(await client.count({ prefix: 'c' })).toBe(1);
    await client.put('c/fits', '');
  });

  it('lets a counter change, but not grow', async () => {
    await client.put('n/1', '1');
    await client.cluster.setQuota('n/', { bytes: 4 });
    await client.add('n/1', 8);
    await expect(client.add('n/1', 1)).rejects.toMatchObject(FULL);
  });

  it('lets a delete offset one put, and no more', async () => {
    await client.put('d/{t}old', 'value');
    await client.cluster.setQuota('d/', { keys: 1 });
    await Promise.allSettled(times(20, (at) => client.atomic().delete('d/{t}old').put(`d/{t}${at}`, 'v').commit()));
    expect((await collect(client.scan({ prefix: 'd/' }))).map(({ text }) => text)).toEqual(['v']);
  });

  it('lets a transaction move data between partitions, and use the last bytes', async () => {
    const move = (from, to, value) => client.atomic().delete(`m/${from}`).put(`m/${to}`, value).commit();
    await client.put('m/10', 'v'.repeat(100));
    await client.cluster.setQuota('m/', { keys: 1, bytes: 108 });
    for (let at = 10; at < 16; at += 1) await move(at, at + 1, 'v'.repeat(100));
    for (let at = 16; at < 20; at += 1) await eventually(() => move(at, at + 1, 'v'.repeat(85 + at)));
    await expect(move(20, 21, 'v'.repeat(105))).rejects.toMatchObject(FULL);
    await Promise.allSettled(times(20, (at) => move(20, 30 + at, 'last')));
    expect((await collect(client.scan({ prefix: 'm/' }))).map(({ text }) => text)).toEqual(['last']);
  });

  it('answers a repeated write with its first result', async () => {
    await client.cluster.setQuota('e/', { keys: 1 });
    const once = { idempotencyKey: createIdempotencyKey() };
    const { version } = await client.put('e/1', 'v', once);
    await client.delete('e/1');
    await client.cluster.setQuota('e/', { keys: 0 });
    expect(await client.put('e/1', 'v', once)).toMatchObject({ version });
  });

  it('reports a stale version as a mismatch, even if the write would exceed the limit', async () => {
    const [{ version }, gone] = [await client.put('h/1', 'longest'), await client.put('h/2', 'longest')];
    await client.cluster.setQuota('h/', { bytes: 1 });
    const [current] = await Promise.all([client.put('h/1', ''), client.delete('h/2')]);
    const results = await Promise.all([
      client.cas('h/1', { expectedVersion: version }, 'long'),
      client.cas('h/2', { expectedVersion: gone.version }, 'long'),
      client.atomic().check('h/1', { version }).put('h/1', 'long').put('h-1', '').put('h-2', '').commit(),
    ]);
    expect(results.map(({ applied }) => applied)).toEqual([false, false, false]);
    for (const expectedVersion of [current.version, current.version + 1000])
      await expect(client.cas('h/1', { expectedVersion }, 'long')).rejects.toMatchObject(FULL);
  });

  it('reports any failed condition as such, and refuses a write whose conditions hold', async () => {
    const { version } = await client.put('k/1', 'v');
    await client.cluster.setQuota('k/', { bytes: 1 });
    const creates = (key) => [
      client.cas(key, { expectedVersion: 0 }, 'long'),
      client.cas(key, { expectedVersion: 0 }, 'long', { ttlMs: 60_000 }),
      client.atomic().check(key, { version: 0 }).put(key, 'long').put('k-1', '').put('k-2', '').commit(),
    ];
    const results = await Promise.all([...creates('k/1'), client.cas('k/1', { expected: 'other' }, 'long')]);
    expect(results).toMatchObject(times(4, () => ({ applied: false })));
    expect(results[0]).toMatchObject({ version, text: 'v' });
    const refused = await Promise.allSettled([...creates('k/2'), client.cas('k/1', { expected: 'v' }, 'long')]);
    expect(refused).toMatchObject(times(4, () => ({ reason: FULL })));
    expect(await client.count({ prefix: 'k' })).toBe(1);
  });

  it('refuses a revert until an expiry has made room', async () => {
    const { version } = await client.put('i/1', 'old');
    await Promise.all([client.delete('i/1'), client.put('i/2', '')]);
    await client.cluster.setQuota('i/', { keys: 1 });
    await expect(client.revert('i/1', version)).rejects.toMatchObject(FULL);
    await client.put('i/2', '', { ttlMs: 100 });
    await eventually(() => client.revert('i/1', version));
  });

  it('admits and refuses while a partition has no quorum', async () => {
    const cluster = await ownCluster({ partitions: 3, replication: 1 });
    const [own, options] = [cluster.client, { timeoutMs: 20_000 }];
    await own.put('j/{t}', '');
    await own.cluster.setQuota('j/', { keys: 1 });
    await own.cluster.setQuota('k/', { keys: 100 });
    const leader = await cluster.leaderOf('j/{t}');
    cluster.kill(cluster.nodes.findLast((node) => node !== leader));
    await expect(own.put('j/{t}new', '', options)).rejects.toMatchObject(FULL);
    for (let at = 0; at < 40; at += 1) await own.put(`k/{t}${at}`, '', options);
  });

  it.each([
    ['', { keys: 1 }, 'is empty'],
    ['x'.repeat(257), { keys: 1 }, 'the limit is 256'],
    ['x', {}, 'needs bytes or keys'],
    ['x', { size: 1 }, 'size'],
    ['x', { keys: -1 }, 'keys must be'],
  ])('refuses bad input (%#)', (prefix, limits, message) =>
    expect(client.cluster.setQuota(prefix, limits)).rejects.toThrow(message),
  );

  it('holds across the loss of a leader and a restart of all', async () => {
    const cluster = await ownCluster({ partitions: 3 });
    await Promise.all(times(20, (at) => cluster.client.put(`f/${at}`, '')));
    await cluster.client.cluster.setQuota('f/', { keys: 20 });
    const leader = await cluster.leaderOf('f/new');
    cluster.kill(leader);
    await expect(cluster.client.put('f/new', '', { timeoutMs: 30_000 })).rejects.toThrow('holds 20 keys');
    cluster.kill(...cluster.nodes.filter((node) => node !== leader));
    cluster.restart(...cluster.nodes);
    await expect(cluster.client.put('f/new', '', { timeoutMs: 30_000 })).rejects.toThrow('holds 20 keys');
  });

  it('is restored after all keys, also into a cluster that has one', async () => {
    const [source, target] = await Promise.all(
      times(2, async () => (await ownCluster({ nodes: 1, partitions: 2 })).client),
    );
    await Promise.all(times(20, (at) => source.put(`g/${at}`, 'v', at < 10 ? { ttlMs: 600_000 } : {})));
    await source.cluster.setQuota('g/', { keys: 5 });
    await target.cluster.setQuota('g', { keys: 1 });
    const backup = await collect(source.backup());
    expect(await target.restore(() => backup)).toBe(20);
    expect(await target.cluster.quotas()).toMatchObject([
      { prefix: 'g', keys: 20, keysMax: 1 },
      { prefix: 'g/', keys: 20, keysMax: 5 },
    ]);
  });
});

describe('du', () => {
  const rowsOf = ({ entries }) => entries.map(({ nameText, keys, bytes }) => [nameText, keys, bytes]);

  it('sums by the next segment, largest first', async () => {
    for (const key of ['u/a/1', 'u/a/2/3', 'u/a:4', 'u/a', 'u/b--long']) await client.put(key, 'v');
    expect(rowsOf(await client.du({ prefix: 'u/' }))).toEqual([
      ['u/a/', 2, 14],
      ['u/b--long', 1, 10],
      ['u/a:', 1, 6],
      ['u/a', 1, 4],
    ]);
    const report = await client.du({ prefix: 'u/', separator: '--', limit: 1 });
    expect(rowsOf(report)).toEqual([['u/b--', 1, 10]]);
    expect(report).toMatchObject({ keys: 5, bytes: 34, others: { entries: 4, keys: 4, bytes: 24 }, isEstimate: false });
  });

  it('merges segments that span pages and partitions', async () => {
    const value = 'v'.repeat(40_000);
    await Promise.all(times(400, (at) => client.put(`w/${10 + (at % 57)}/${100 + at}`, value)));
    const rows = times(57, (at) => [`w/${10 + at}/`, at === 0 ? 8 : 7, (at === 0 ? 8 : 7) * 40_008]);
    expect(rowsOf(await client.du({ prefix: 'w/' }))).toEqual(rows);
  });
});
