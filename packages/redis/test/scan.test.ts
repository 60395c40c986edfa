/**
 * SCAN stores one record for many pages. Another token has none of the pages that were read ahead, like another node.
 */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeEach, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { RespClient, Word } from '@kvorum/test-support/redis/resp-client';
import { RandomStream } from '../../../simulations/src/world/random-stream.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
const gateways = await Promise.all([serveRedis(cluster), serveRedis(cluster)]);
const [one, other] = await Promise.all([gateways[0].open(), gateways[1].open()]);
afterAll(async () => {
  vi.restoreAllMocks();
  for (const gateway of gateways) await gateway[Symbol.asyncDispose]();
  await cluster.close();
});

const NAMES = Array.from({ length: 150 }, (_, at) => `n${100 + at}`);
beforeEach(async () => {
  vi.restoreAllMocks();
  await one.pipeline([['flushall'], ['mset', ...NAMES.flatMap((name) => [name, 1])]]);
});

async function page(redis: RespClient, ...words: Word[]): Promise<[cursor: string, names: string[]]> {
  const lines = (await redis.call('scan', ...words)).split('\r\n');
  expect(Number.isSafeInteger(Number(lines[2])), lines[0]).toBe(true);
  return [lines[2] as string, lines.filter((line) => line.startsWith('n'))];
}

async function follow(next: (cursor: string) => ReturnType<typeof page>, from = '0'): Promise<string[]> {
  const [cursor, names] = await next(from);
  return cursor === '0' ? names : [...names, ...(await follow(next, cursor))];
}

it('SCAN lists keys and stores its cursor once per 128 pages', { tags: 'release' }, async () => {
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  const [reads, writes] = [vi.spyOn(gateways[0].client, 'keys'), vi.spyOn(gateways[0].own, 'put')];
  expect(await follow((cursor) => page(one, cursor, 'count', 1))).toEqual(NAMES);
  expect([reads.mock.calls.length, writes.mock.calls.length]).toEqual([2, 2]);
});

it('SCAN writes its cursor record only once when it continues at another node', async () => {
  const [from] = await page(one, 0);
  const writes = vi.spyOn(gateways[1].own, 'put');
  expect(await follow((cursor) => page(other, cursor, 'count', 10), from)).toEqual(NAMES.slice(10));
  expect(writes).toHaveBeenCalledOnce();
});

it('SCAN without COUNT returns 10 keys first, and a larger page next', async () => {
  const [from, first] = await page(one, 0);
  expect([first, await page(other, from)]).toEqual([NAMES.slice(0, 10), ['0', NAMES.slice(10)]]);
});

it('SCAN returns each unchanged key once while other keys, the node and COUNT change', async () => {
  const random = new RandomStream(1, 'scan');
  const lasting = new Set(NAMES);
  const names = await follow(async (cursor) => {
    const [gone, added] = [random.pick(NAMES), `${random.pick(NAMES)}+`];
    lasting.delete(gone);
    await one.call('renamenx', gone, added);
    return page(random.pick([one, other]), cursor, 'count', random.pick([10, 10, 10, 3, 25]));
  });
  expect(names.filter((name) => lasting.has(name))).toEqual([...lasting]);
});

it('serves no page that was read for an earlier scan, or for another token', async () => {
  using stranger = await gateways[0].openAs('stranger');
  const [earlier] = await page(one, 0);
  await one.call('rename', 'n115', 'n115+');
  expect((await page(stranger, earlier))[1]).toContain('n115+');
  expect((await page(one, (await page(other, 0))[0]))[1]).toContain('n115+');
});

it.each([
  ['DEL', 0, ['del', 'n111']],
  ['DEL', 3, ['del', 'n111']],
  ['RENAME', 0, ['rename', 'n111', 'a']],
  ['EXPIRE', 0, ['expire', 'n111', 0]],
])('omits a key that %s at another node has removed since the last page, in database %i', async (_, db, removal) => {
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  using scanner = await gateways[0].open();
  using remover = await gateways[1].open();
  for (const redis of [scanner, remover]) await redis.call('select', db);
  await remover.call('mset', ...NAMES.flatMap((name) => [name, 1]));
  const [from] = await page(scanner, 0, 'count', 10);
  await remover.call(...removal);
  await remover.call('set', 'n112', 'changed');
  expect((await page(scanner, from, 'count', 10))[1]).toEqual(['n110', ...NAMES.slice(12, 20)]);
});

it('omits a key that has lost the wanted TYPE since the last page', async () => {
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  const options = ['count', 10, 'type', 'string'];
  const [from] = await page(one, 0, ...options);
  await other.call('del', 'n111');
  await other.call('sadd', 'n111', 'member');
  await other.call('set', 'n112', 'changed');
  expect((await page(one, from, ...options))[1]).toEqual(['n110', ...NAMES.slice(12, 20)]);
});

it.each([
  ['hscan', 'hset', 'hdel', (name: string) => [name, 1]],
  ['sscan', 'sadd', 'srem', (name: string) => [name]],
  ['zscan', 'zadd', 'zrem', (name: string) => [1, name]],
])('%s omits a member that another node has removed since the last page', async (scan, add, remove, wordsOf) => {
  await one.call(add, 'large', ...Array.from({ length: 600 }, (_, at) => wordsOf(`m${100 + at}`)).flat());
  const cursor = (await one.call(scan, 'large', 0)).split('\r\n')[2];
  expect(await one.call(scan, 'large', cursor)).toContain('m400');
  await other.call(remove, 'large', 'm400');
  expect(await one.call(scan, 'large', cursor)).not.toContain('m400');
});
