/** `--memory` on a real server. benchmarks/memory.js measures whether a server stays within it. */
import { expect, it } from 'vitest';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { outputOf } from '@kvorum/test-support/servers/release';

const MIB = 2 ** 20;

it('reports the budget, and fits the Redis port to it', async () => {
  const redisPort = await freePort();
  const flags = ['--memory', '256MiB', '--redis-port', `${redisPort}`];
  const node = (await Cluster.form(testBench(), 1, { partitions: 1, flags })).node(0);
  const page = async (route: string) => (await fetch(`http://${node.endpoint}${route}`)).text();
  expect(await page('/metrics')).toContain(`kvorum_memory_budget_bytes ${256 * MIB}\n`);
  expect(await outputOf(node.kvorum('cluster', 'status'))).toMatch(/^memory +[\d.]+ MiB of 256 MiB on n1/m);

  using redis = await RespClient.open(redisPort);
  await redis.call('SET', 'k', 'x'.repeat(MIB));
  expect(await redis.call('MGET', 'k', 'k', 'k', 'k', 'k')).toContain(`more than ${4 * MIB} bytes`);
  const hold = 'local t = {} for i = 1, tonumber(ARGV[1]) do t[i] = string.rep(string.char(i), 2^20) end return #t';
  expect(await redis.call('EVAL', hold, '0', '4')).toBe(':4\r\n');
  expect(await redis.call('EVAL', hold, '0', '24')).toContain('out of memory');
});

it('serves a lone client whose writes of 2 MB fit the smallest budget', async () => {
  const redisPort = await freePort();
  await Cluster.form(testBench(), 1, { partitions: 12, flags: ['--memory', '256MiB', '--redis-port', `${redisPort}`] });
  using redis = await RespClient.open(redisPort);
  for (let round = 0; round < 10; round += 1) {
    const entries = Array.from({ length: 100 }, (_, at) => [
      (37 * at + round) % 101,
      `${round}-${at}${'x'.repeat(20_000)}`,
    ]);
    expect(await redis.call('ZADD', 'long members', ...entries.flat())).toBe(':100\r\n');
  }
});
