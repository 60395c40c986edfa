/** Three real servers serve the library, the command line, HTTP and Redis, and lose nothing when they are killed. */
import { expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { keyOfEachGroup } from '@kvorum/test-support/servers/test-client';

it('serves every interface, survives the kill of a leader, and has everything after a kill of all', async () => {
  const { cluster, ports, start } = await formRedisCluster(testBench(), 3, { partitions: 2 });
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
  const [a, b] = keyOfEachGroup(await client.ready(), 'key');
  const redis = async (...words: string[]): Promise<string> => {
    using connection = await RespClient.open(ports[0]);
    return await connection.call(...words);
  };

  await client.put(a, '1');
  expect(await client.cas(a, { expected: '1' }, '2')).toMatchObject({ applied: true });
  expect(await redis('rpush', 'list', 'x')).toBe(':1\r\n');

  const leader = await cluster.leaderOf(1);
  await leader.kill();
  await client.atomic().add(a, 1).add(b, 10).commit();
  start(cluster.nodes.indexOf(leader));
  await cluster.healthy();

  await cluster.endAll('SIGKILL');
  ports.forEach((_, place) => start(place));
  await cluster.healthy();
  expect(await client.getMany([a, b])).toMatchObject([{ text: '3' }, { text: '10' }]);
  expect(await (await leader.server.http(`/v1/kv/${a}`)).text()).toBe('3');
  expect(
    await outputOf(Release.current.kvorum('client', '-s', leader.endpoint, '--timeout', `${WAIT_MS_MAX}ms`, 'get', b)),
  ).toBe('10\n');
  expect(await redis('eval', "return redis.call('lpop', KEYS[1])", '1', 'list')).toBe('$1\r\nx\r\n');
});
