/** The collector of pages in real servers. */
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';

it("frees the pages of an expired list after the collector's node is killed", async () => {
  const { cluster, ports } = await formRedisCluster(testBench(), 3, { partitions: 4 });
  const client = await cluster.connect();
  await client.cluster.setHistory({ exclude: ['list'] });
  const stored = () => client.count({ prefix: mapKeyToBytes(hiddenKinds.attachment) });
  expect((await client.inspect(cluster.address(0))).raw).toMatchObject({ node: 1, redisPort: ports[0] });
  using redis = await RespClient.open(ports[2] as number);
  await redis.call('rpush', 'list', ...Array<string>(20).fill('x'.repeat(1000)));
  expect(await stored()).toBeGreaterThan(0);
  await cluster.node(0).kill();
  await redis.call('pexpire', 'list', 100);
  await expect.poll(stored, { timeout: WAIT_MS_MAX, interval: 250 }).toBe(0);
});
