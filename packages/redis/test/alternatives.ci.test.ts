/** The gateway's answers about what it does not do: missing commands, and replicas beyond a quorum. */
import { readFileSync } from 'node:fs';
import { startTestCluster } from '@kvorum/testing/cluster';
import { expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { ALTERNATIVES } from '../src/commands/alternatives.ts';

it('the reference lists the same missing commands and advice as the errors', () => {
  const page = readFileSync(new URL('../../../docs/reference/redis-missing-commands.md', import.meta.url), 'utf8');
  const rows = Array.from(page.replaceAll('`', '"').matchAll(/^\| (.*?) +\| (.*?) +\|/gm), (row) => row.slice(1));
  expect(rows.slice(2)).toEqual(ALTERNATIVES);
});

it("a missing command's error begins as in Redis, and ends with its alternative", async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  for (const [commands, advice] of ALTERNATIVES)
    for (const words of commands.split(', ').map((name) => name.toLowerCase().split(' '))) {
      const start = `-ERR unknown ${words.length > 1 ? 'subcommand' : 'command'} '${words.at(-1)}'`;
      expect(await redis.call(...words)).toBe(`${start}: it is unsupported in Kvorum; ${advice}\r\n`);
    }
  expect(await redis.call('eval', "return redis.pcall('sort', 'a')", 0)).toMatch(/^-ERR Unknown .*; use a sorted set/);
});

it('WAIT counts one replica of three, however many the client asks for', async () => {
  await using cluster = await startTestCluster({ nodes: 3, partitions: 1 });
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  await redis.call('set', 'a', 1);
  expect(await redis.pipeline([0, 1, 9].map((wanted) => ['wait', wanted, 0]))).toEqual(Array(3).fill(':1\r\n'));
});
