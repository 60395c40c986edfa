/** A gateway keeps the keys of its latest scripts, and lets no reply rest on a stale one. */
import { transactionPartsOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LRUCache } from 'lru-cache';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { Reader } from '../src/execution/transaction/reader.ts';
import { Residents } from '../src/execution/transaction/residents.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
const gateways = await Promise.all([serveRedis(cluster), serveRedis(cluster)]);
const [one, other] = await Promise.all(gateways.map((gateway) => gateway.open()));
const parts = Object.getPrototypeOf(transactionPartsOf(cluster.client));
const { get } = LRUCache.prototype;
beforeEach(() => {
  // No value expires, however slow the machine is.
  vi.spyOn(LRUCache.prototype, 'get').mockImplementation(function (key) {
    return get.call(this, key, { allowStale: true });
  });
});
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  for (const gateway of gateways) await gateway[Symbol.asyncDispose]();
  await cluster.close();
});

const run = (script: string, ...keys: string[]) => one.call('eval', script, keys.length, ...keys);
const COUNT = "local n for _, key in ipairs(KEYS) do n = redis.call('incr', key) end return n";
const GET = "return tonumber(redis.call('get', KEYS[1]))";

it('serves the keys that the previous script committed from the cache', async () => {
  const keys = [...'abcdef'].map((name) => `kept-${name}`);
  await run(COUNT, ...keys);
  const read = vi.spyOn(parts, 'read');
  expect(await run(COUNT, ...keys)).toBe(':2\r\n');
  expect(read.mock.calls.filter(([key]) => keys.includes(String(key)))).toEqual([]);
});

it.each([
  ['writes', ['write'], COUNT, 3],
  ['only reads one key', ['one'], GET, 2],
  ['only reads many keys', [...'abcdef'], "return tonumber(redis.call('mget', unpack(KEYS))[6])", 2],
  ['would fail', ['fail'], "assert(redis.call('get', KEYS[1]) == '2') return 2", 2],
])('returns a current result despite a stale cache for a script that %s', async (_, keys, script, result) => {
  await run(COUNT, ...keys);
  await other.call('incr', keys.at(-1));
  const lookUp = vi.spyOn(Residents.prototype, 'get');
  expect(await run(script, ...keys)).toBe(`:${result}\r\n`);
  expect(lookUp.mock.results.map(({ value }) => value.stored.value)).toEqual(keys.map(() => '1'));
});

it('shows a script the new key, changed page and changed TTL that another gateway wrote', async () => {
  await other.call('hset', 'paged', ...Array.from({ length: 1000 }, (_, n) => [`field-${n}`, n]).flat());
  await run("redis.call('del', 'gone') redis.call('set', 'timed', 1) redis.call('hset', 'paged', 'field-7', 1)");
  await other.pipeline([
    ['set', 'gone', 5],
    ['hset', 'paged', 'field-7', 6],
    ['expire', 'timed', 1e6],
  ]);
  expect(await run(GET, 'gone')).toBe(':5\r\n');
  expect(await run("return tonumber(redis.call('hget', 'paged', 'field-7'))")).toBe(':6\r\n');
  expect(await run("return redis.call('ttl', 'timed') > 0")).toBe(':1\r\n');
});

it.each([
  ['writes', "return redis.call('incr', 'w:' .. ARGV[1]) - 1", 'w:'],
  ['only reads', "return tonumber(redis.call('get', 'r:' .. ARGV[1]) or 0)", 'r:'],
])('corrects a wrong prediction that a key is absent, for a script that %s', async (_, script, prefix) => {
  const call = (name: string) => one.call('eval', script, 0, name);
  await other.call('mset', `${prefix}dan`, 7, `${prefix}eve`, 8);
  for (const name of ['ann', 'bob']) await call(name);
  const expectAbsent = vi.spyOn(Reader.prototype, 'expectAbsent');
  expect([await call('cyd'), await call('dan'), await call('eve')]).toEqual([':0\r\n', ':7\r\n', ':8\r\n']);
  expect(expectAbsent.mock.calls.flat(2)).toEqual([`${prefix}cyd`, `${prefix}dan`]);
});

it('answers NOPERM instead of a cached value that the caller may no longer read', async () => {
  await run(COUNT, 'secret');
  vi.spyOn(parts, 'read').mockRejectedValue(new KvorumError('forbidden', 'no right'));
  expect(await run(GET, 'secret')).toBe('-NOPERM no right\r\n');
});

it('caches values per caller, and evicts the oldest beyond its memory limit', () => {
  const [residents, owner] = [new Residents(2 ** 20), {}];
  const keys = Array.from({ length: 100 }, (_, n) => `${n}`);
  const reads = new Map(keys.map((key) => [key, { value: 'x'.repeat(10_000), version: 1 }]));
  residents.keep(owner, reads, keys, [], { results: [] });
  expect(keys.filter((key) => residents.get(owner, key))).toEqual(keys.slice(-6));
  expect(residents.get({}, '99')).toBeUndefined();
});
