/** The Redis port under quotas. A sole node leads every partition, so its quotas are exact. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { asStored } from '@kvorum/client/internal';
import { argumentsOf } from '../src/commands/command.ts';
import { commandOf } from '../src/commands/request.ts';
import { runCommand } from '../src/commands/table.ts';
import { Draft } from '../src/data/draft.ts';
import type { DraftHost } from '../src/data/draft-host.ts';
import type { Value } from '../src/data/value.ts';
import { encodeValue } from '../src/data/value.ts';
import { Store } from '../src/execution/transaction/store.ts';
import { toBytes } from '../src/resp/reply.ts';
import { Sweeper } from '../src/services/page-collection/sweeper.ts';
import { LAYOUT } from './support/memory-store.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const { client } = cluster;
// Among many collections, the next sweep is far away.
const sweep = vi.spyOn(Sweeper.prototype, 'pauseMs').mockReturnValue(Infinity);
const gateway = await serveRedis(cluster);
const redis = await gateway.open();

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster.close();
  sweep.mockRestore();
});

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));
const item = (at: number): string => `${at}`.padEnd(300, '.');
const kindsOf = (replies: string[]): string => replies.map((reply) => reply.split(/\s/)[0]).join(' ');
const run = async (lines: string) => kindsOf(await redis.pipeline(lines.split(', ').map((line) => line.split(' '))));
const useOf = async (prefix: string) => (await client.cluster.quotas()).find((quota) => quota.prefix === prefix);

/** Stores the collection that the commands build as one value, however large it is. */
async function storeWhole(key: string, commands: Word[][]): Promise<void> {
  const draft = new Draft({ reads: new Map([[key, undefined]]), nowMs: 1, layout: LAYOUT } as unknown as DraftHost);
  for (const words of commands.map((command) => command.map(String)))
    runCommand(draft, commandOf(words), argumentsOf(words));
  await client.put(key, toBytes(encodeValue(draft.value(key) as Value)));
}

async function setQuota(prefix: string, bytes: number): Promise<void> {
  await client.cluster.setQuota(prefix, { bytes });
  // This gateway takes the layout from its client.
  await gateway.own.cluster.quotas();
}

async function fill(key: string, megabytes: number): Promise<void> {
  for (let left = megabytes; left > 0; left -= 1) await redis.call('rpush', key, ...times(10, () => 'x'.repeat(1e5)));
}

it('counts all databases and pages as du does, and refuses growth with OOM', async () => {
  await setQuota('a:', 2_500_000);
  for (const database of [15, 0]) {
    await redis.call('select', database);
    await fill('a:list', 1);
  }
  await run('rename a:list a:renamed, select 7, set a:text v');
  expect(await redis.call('sadd', 'a:set', ...times(2000, item))).toMatch(/^-OOM quota exceeded: the prefix "a:"/);
  await run('select 0');
  const { bytes, entries } = await client.du({ prefix: 'a:' });
  expect(entries.map(({ database }) => database)).toEqual([15, 0, 7]);
  expect(await useOf('a:')).toMatchObject({ keys: 3, bytes });
});

it('refuses to store a union at a full quota, unless its MULTI deletes it again', async () => {
  await redis.call('sadd', 'union:a', ...times(20, item));
  await setQuota('union:', 1000);
  expect(await run('sunionstore union:b union:a')).toBe('-OOM');
  expect(await run('multi, sunionstore union:b union:a, del union:b, exec')).toBe('+OK +QUEUED +QUEUED *2');
});

it.each<[string, string, (at: number) => Word[], (at: number) => Word[]]>([
  ['lpop', 'rpush', (at) => [item(at)], () => []],
  ['ltrim', 'rpush', (at) => [item(at)], () => [1, -1]],
  ['hdel', 'hset', (at) => [at, item(at)], (at) => [at]],
  ['zrem', 'zadd', (at) => [at, item(at)], (at) => [item(at)]],
  ['xtrim', 'xadd', (at) => ['*', 'field', item(at)], (at) => ['maxlen', 11 - at]],
])('lets %s empty a collection at a full quota, however it is stored', async (remove, add, added, removed) => {
  const keys = times(5, (at) => `${remove}:${at}`);
  const addTo = (key: string) => times(12, (at) => [add, key, ...added(at)]);
  // Release 0.3 stored a collection as one value. A RENAME leaves the pages in the partition of the old name.
  await storeWhole(keys[0], addTo(keys[0]));
  await redis.pipeline(addTo(keys[1]));
  for (const key of keys.slice(2)) await redis.pipeline(addTo('new')).then(() => redis.call('rename', 'new', key));
  await setQuota(`${remove}:`, 1);
  const refused = new Set<string>();
  for (const key of keys)
    for (let at = 0; at < 12; at += 1) if ((await redis.call(remove, key, ...removed(at)))[0] === '-') refused.add(key);
  expect([...refused]).toEqual([]);
});

it('allows renames and moves within a prefix at its quota, unless they add bytes', async () => {
  await run('set m:a v, rpush m:1 a b c, rpush m:2 a, rpush m:3 a');
  await fill('m:x', 1);
  await setQuota('m:', 1);
  expect(await run('rename m:a m:b, rename m:x m:y')).toBe('+OK +OK');
  for (const line of ['rename m:b m:c', 'rename m:y m:z', 'rpoplpush m:1 m:2', 'rpoplpush m:1 m:3'])
    expect(await run(line)).toMatch(/^[+$]/);
  expect(await run('rename m:c m:longer')).toBe('-OOM');
});

it('trims thousands of pages at a full quota', async () => {
  for (let round = 0; round < 5; round += 1) await redis.call('rpush', 'long', ...times(900, () => 'x'.repeat(1025)));
  await run('rename long b:long');
  await setQuota('b:', 1);
  expect(await run('ltrim b:long 0 2019, llen b:long')).toBe('+OK :2020');
});

it.each(['del c:list', 'ltrim c:list 1 0', "eval redis.call('del','c:list') 0"])(
  'frees the quota of a list after `%s` without a sweep',
  async (line) => {
    await setQuota('c:', 10_000_000);
    await fill('c:list', 1);
    await run(line);
    await expect.poll(() => useOf('c:'), { timeout: 30_000 }).toMatchObject({ bytes: 0 });
  },
);

it.each(['stored', 'unflushed'])('frees the quota of %s lists after any removal, without a sweep', async (state) => {
  await setQuota(state, 10_000_000);
  await client.put(`${state}:text`, 'v');
  await redis.call('rpush', `${state}:kept`, ...times(40, item));
  const { bytes } = await useOf(state);
  const drops: ((key: string) => Promise<unknown>)[] = [
    (key) => redis.call('pexpire', key, 1),
    (key) => redis.call('del', ...times(9, String), key),
    (key) => client.delete(key),
    (key) => client.deletePrefix(key),
    (key) => client.put(key, 'v').then(() => client.delete(key)),
    (key) => redis.call('rename', key, `${key}:new`).then(() => client.delete(`${key}:new`)),
  ];
  for (const at of drops.keys()) await redis.call('rpush', `${state}:${at}`, ...times(40, item));
  if (state === 'stored') await useOf(state);
  for (const [at, drop] of drops.entries()) await drop(`${state}:${at}`);
  await expect.poll(() => useOf(state), { timeout: 30_000 }).toMatchObject({ bytes });
});

it('counts retained pages only once a revert links to them, and refuses one that exceeds the quota', async () => {
  await setQuota('undo:', 500_000);
  await redis.call('rpush', 'undo:list', ...times(1000, item));
  const { version } = await client.get('undo:list', asStored({}));
  await run('del undo:list');
  await expect.poll(() => useOf('undo:'), { timeout: 30_000 }).toMatchObject({ bytes: 0 });
  expect(await client.du({ prefix: 'undo:' })).toMatchObject({ bytes: 0 });
  await client.put('undo:text', 'x'.repeat(300_000));
  await expect(client.revert('undo:list', version)).rejects.toMatchObject({ reason: 'quota' });
  await setQuota('undo:', 700_000);
  await client.revert('undo:list', version);
  expect(await run('llen undo:list')).toBe(':1000');
  expect((await useOf('undo:'))?.bytes).toBe((await client.du({ prefix: 'undo:' })).bytes);
});

it('counts the pages that are older than the quota', async () => {
  for (const key of ['older:1', 'older:2', 'other']) await fill(key, 3);
  const { keys, bytes } = await client.du({ prefix: 'older:' });
  expect(await client.cluster.setQuota('older:', { keys: 9 })).toMatchObject({ keys, bytes });
});

it("charges a renamed collection's whole size to its new prefix, and frees it at the old one", async () => {
  await fill('outside', 12);
  await setQuota('d:', 11_000_000);
  expect(await run('rename outside d:list')).toBe('-OOM');
  await setQuota('d:', 13_000_000);
  expect(await run('rename outside d:list')).toBe('+OK');
  expect((await useOf('d:'))?.bytes).toBe((await client.du({ prefix: 'd:' })).bytes);
  await setQuota('d:', 1);
  expect(await run('rename d:list outside')).toBe('+OK');
  expect(await useOf('d:')).toMatchObject({ keys: 0, bytes: 0 });
});

it('refuses only the commands of a pipeline that grow, with two attempts each at most', async () => {
  await run('set e:1 v, set e:2 v');
  await setQuota('e:', 1);
  expect(await run('set e:new long, set e:1 w, incr free, lpush e:list v, expire e:1 99, multi, del e:2, exec')).toBe(
    '-OOM +OK :1 -OOM :1 +OK +QUEUED *1',
  );
  const commit = vi.spyOn(Store.prototype, 'commit');
  onTestFinished(() => commit.mockRestore());
  const replies = await redis.pipeline(times(64, (at) => (at % 2 ? ['incr', 'count'] : ['set', `e:n${at}`, 'v'])));
  expect(kindsOf(replies)).toBe(times(32, (at) => `-OOM :${at + 1}`).join(' '));
  expect(commit.mock.calls.length).toBeLessThan(2 * 64);
});
