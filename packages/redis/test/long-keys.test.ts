/** Keys of the full length in databases 1 to 15. process/long-keys.release.test.ts compares them with Redis. */
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { Sweeper } from '../src/services/page-collection/sweeper.ts';
import { fullPassOf } from './support/collect.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
const { client } = cluster;
const gateway = await serveRedis(cluster);
const redis = await gateway.open();
afterAll(() => gateway[Symbol.asyncDispose]().finally(() => cluster.close()));
beforeEach(() => redis.pipeline([['flushall'], ['select', 1]]));

const LONG = 'k'.repeat(1024);

it.each([0, 1, 15])('database %i takes a key of 1,024 bytes, and refuses a longer one', async (database) => {
  await redis.call('select', database);
  expect(await redis.call('set', LONG, 1)).toBe('+OK\r\n');
  expect(await redis.call('incr', LONG)).toBe(':2\r\n');
  expect(await redis.call('keys', LONG)).toBe(`*1\r\n$1024\r\n${LONG}\r\n`);
  expect(await client.du({ prefix: LONG })).toMatchObject({ keys: 1, bytes: 1025 });
  expect(await redis.call('set', `${LONG}k`, 1)).toBe('-ERR a key must have 1 to 1024 bytes, not 1025\r\n');
});

it.each(['', hiddenKinds.temporary])('a native key of 1,025 bytes with the prefix %j is refused', async (prefix) => {
  await expect(client.put(mapKeyToBytes(prefix.padEnd(1025)), '')).rejects.toMatchObject({ code: 'too-large' });
});

it('the sweeper keeps the pages of a long key until it is deleted', async () => {
  const pass = fullPassOf(client, Sweeper);
  const countPages = () => client.count({ prefix: mapKeyToBytes(hiddenKinds.attachment) });
  const pagesAfterSweep = () => pass().then(pass).then(countPages);
  await redis.call('rpush', LONG, ...Array<string>(20).fill('x'.repeat(1000)));
  const pages = await countPages();
  expect(pages).toBeGreaterThan(1);
  expect(await pagesAfterSweep()).toBe(pages);
  await redis.call('del', LONG);
  expect(await pagesAfterSweep()).toBe(0);
});
