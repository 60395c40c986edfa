/** An import from Redis takes a collection that exceeds its heap, and copes with the restrictions of hosted servers. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { startImportSource } from '../support/import-source.ts';
import { hasRedisServer } from '../support/redis-server.ts';

const CLIENT = fileURLToPath(new URL('../../../cli/bin/client.js', import.meta.url));

it.skipIf(!hasRedisServer())('copies a million members with a heap of 80 MB', { timeout: 200_000 }, async () => {
  await using source = await startImportSource();
  const { cluster, ports } = await formRedisCluster(testBench(), 1, { partitions: 2 });
  await source.redis.call('eval', "for i = 1, 1e6 do redis.call('zadd', 'z', i % 9973, 'member:' .. i) end", 0);
  const words = ['--max-old-space-size=80', CLIENT, '-s', cluster.endpoints[0], 'import', source.url];
  expect((await promisify(execFile)(process.execPath, words)).stdout).toBe('OK 1 key imported from redis\n');
  using target = await RespClient.open(ports[0] as number);
  const reads = [['zcard', 'z'], ...Array.from({ length: 200 }, (_, at) => ['zrank', 'z', `member:${at * 5000}`])];
  expect(await target.pipeline(reads)).toEqual(await source.redis.pipeline(reads));
});

it.skipIf(!hasRedisServer())('outlasts the idle timeout of the source while it writes', async () => {
  await using source = await startImportSource();
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  await source.redis.call('set', 'a', 1);
  vi.spyOn(cluster.client, 'get').mockImplementationOnce(async () => {
    await source.redis.call('config', 'set', 'timeout', 2);
    await once(source.redis.socket, 'close');
    return undefined;
  });
  expect(await source.importInto(cluster.client).done).toMatchObject({ status: 0, err: '' });
});

it.skipIf(!hasRedisServer())('copies the streams of a source that refuses XINFO', async () => {
  await using source = await startImportSource();
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  const lines = ['xadd x 1-1 a b', 'xadd x 2-1 c d', 'xgroup create empty g $ mkstream', 'acl setuser default -xinfo'];
  await source.redis.pipeline(lines.map((line) => line.split(' ')));
  expect((await source.importInto(cluster.client).done).err).toContain('refuses XINFO: "empty", "x"');
  await source.redis.call('acl', 'setuser', 'default', '+xinfo');
  // The copy of "empty" lacks the group that the source now shows, and differs in nothing else.
  const withGroup = await source.importInto(cluster.client).done;
  expect(withGroup.out).toBe('0 keys imported from redis, 1 unchanged, 1 skipped\n');
  expect(withGroup.err).toContain('"empty"');
  await source.redis.call('xgroup', 'destroy', 'empty', 'g');
  expect((await source.importInto(cluster.client).done).out).toBe('OK 0 keys imported from redis, 2 unchanged\n');
});
