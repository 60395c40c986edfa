/** A gateway that closes while its clients have commands in flight. */
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { frame } from '@kvorum/test-support/redis/resp-client';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
const { client } = cluster;
afterAll(() => cluster[Symbol.asyncDispose]());

it('a shutdown delivers the pending replies to a client that reads late and keeps sending', async () => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  await client.put('large', 'x'.repeat(1_000_000));
  redis.socket.pause();
  redis.write(frame(['get', 'large']) + frame(['incr', 'count']));
  await expect.poll(() => client.get('count'), { timeout: 60_000 }).toBeDefined();
  const closed = gateway.close(100_000);
  // Input resets a socket that is closed, which discards what the kernel has not sent.
  for (let round = 0; round < 20; round += 1) {
    redis.write(frame(['incr', 'count']));
    await client.put('round', `${round}`);
  }
  redis.socket.resume();
  await redis.next();
  expect([await redis.next(), await redis.next()]).toEqual([':1\r\n', 'closed']);
  await closed;
  expect((await client.get('count'))?.text).toBe('1');
});

it('a shutdown interrupts a script without a reply, and does not run the commands after it', async () => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  await redis.call('eval', 'return 1', 0);
  redis.write('CLIENT ID\r\nEVAL "while true do end" 0\r\nRESET\r\nSET late 1\r\n');
  await redis.next();
  await gateway.close(0);
  expect([await redis.next(), await client.get('late')]).toEqual(['closed', undefined]);
});
