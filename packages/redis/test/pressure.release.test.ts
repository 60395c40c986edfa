/** Writers that send more than the gateway's buffers hold. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { Word } from '@kvorum/test-support/redis/resp-client';
import { frame } from '@kvorum/test-support/redis/resp-client';

const MIB = 1024 * 1024;
const VALUE = 'v'.repeat(MIB - 1024);
const OK = '+OK\r\n';
const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
afterAll(() => cluster.close());
/** The buffers of the smallest memory budget, while memory is short. */
const serve = (waitMs?: number) => serveRedis(cluster, { redisBufferedBytesMax: 5 * MIB }, undefined, waitMs);

it.each<[string, (set: Word[]) => Word[][], string]>([
  ['pipelines', (set) => [set, set], OK],
  ['MULTIs', (set) => [['multi'], set, ['exec']], `*1\r\n${OK}`],
])('slows the writers of large %s, and disconnects none', async (_, commandsOf, reply) => {
  await using gateway = await serve();
  const writers = await Promise.all(Array.from({ length: 16 }, () => gateway.open()));
  const replies = await Promise.all(writers.map((redis, key) => redis.pipeline(commandsOf(['set', key, VALUE]))));
  expect(replies.map((each) => each.at(-1))).toEqual(writers.map(() => reply));
});

it('serves another writer while two clients stall in the middle of large commands', async () => {
  await using gateway = await serve();
  const stalled = await Promise.all([gateway.open(), gateway.open()]);
  const command = frame(['set', 'stalled', VALUE]);
  await Promise.all(stalled.map(({ socket }) => new Promise((sent) => socket.write(command.slice(0, -2), sent))));
  expect(await (await gateway.open()).call('set', 'other', VALUE)).toBe(OK);
  for (const redis of stalled) redis.write('\r\n');
  expect(await Promise.all(stalled.map((redis) => redis.next()))).toEqual([OK, OK]);
});

it('counts the running commands of closed connections against their token', async () => {
  await using gateway = await serve(0);
  const finishers: (() => void)[] = [];
  const put = vi.spyOn(gateway.client, 'put');
  using redis = await gateway.open();
  for (const key of ['a', 'b']) {
    const gone = await gateway.open();
    await new Promise<void>((onStarted) => {
      put.mockImplementationOnce(() => (onStarted(), new Promise((finish) => finishers.push(finish as () => void))));
      gone.write(frame(['set', key, VALUE]));
    });
    gone.socket.resetAndDestroy();
  }
  await expect.poll(() => redis.call('set', 'c', 1)).toMatch(/^-TRYAGAIN.*closed connections/);
  for (const finish of finishers) finish();
  await expect.poll(() => redis.call('set', 'c', 1)).toBe(OK);
});
