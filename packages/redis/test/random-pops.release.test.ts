/** SPOP's choice of places stays within the limits that a pop of neighbours meets. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const gateway = await serveRedis(cluster, { redisResultBytesMax: 4 * 1024 * 1024 });
const redis = await gateway.open();

afterAll(async () => {
  await gateway[Symbol.asyncDispose]();
  await cluster.close();
});

it('runs a script with many pops from a set that exceeds the smallest budget', async () => {
  for (let start = 100_000; start < 250_000; start += 10_000)
    await redis.call('sadd', 'tickets', ...Array.from({ length: 10_000 }, (_, at) => start + at));
  const script = "for _ = 1, 40 do redis.call('spop', KEYS[1], 100) end return redis.call('scard', KEYS[1])";
  expect(await redis.call('eval', script, 1, 'tickets')).toBe(':146000\r\n');
});

it('pops 100 long members with a common prefix at the smallest budget', async () => {
  for (let start = 1000; start < 3000; start += 50)
    await redis.call('sadd', 'long', ...Array.from({ length: 50 }, (_, at) => String(start + at).padStart(6000)));
  expect((await redis.call('spop', 'long', 100)).slice(0, 100)).toMatch(/^\*100\r\n/);
  expect(await redis.call('scard', 'long')).toBe(':1900\r\n');
});
