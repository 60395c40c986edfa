/** Consumer groups under contention, and with many pending entries. */
import { startTestCluster } from '@kvorum/testing';
import { expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { BatchThread } from '../src/execution/threads/batch-thread.ts';

it('delivers each entry once to 12 consumers at three gateways, and starves none', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  await using first = await serveRedis(cluster);
  await using second = await serveRedis(cluster);
  await using third = await serveRedis(cluster);
  using producer = await first.open();
  await producer.call('xgroup', 'create', 'x', 'g', '$', 'mkstream');
  const acknowledged: string[] = [];
  const consumers = Array.from({ length: 12 }, async (_, at) => {
    using redis = await [first, second, third][at % 3].open();
    for (let count = 0; ; count += 1) {
      const reply = await redis.call('xreadgroup', 'group', 'g', at, 'count', 1, 'block', 0, 'streams', 'x', '>');
      if (reply.startsWith('-NOGROUP')) return count;
      const [id] = /\d+-0/.exec(reply) ?? [reply];
      expect(await redis.call('xack', 'x', 'g', id)).toBe(':1\r\n');
      acknowledged.push(id);
    }
  });
  for (let id = 1; id <= 300; id += 1) await producer.call('xadd', 'x', id, 'field', 'value');
  await expect.poll(() => new Set(acknowledged).size, { timeout: 60_000 }).toBe(300);
  await producer.call('xgroup', 'destroy', 'x', 'g');
  expect(await Promise.all(consumers)).not.toContain(0);
  expect(acknowledged).toHaveLength(300);
}, 120_000);

it('deletes a consumer and a group with 100,000 pending entries each', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  for (const group of ['g', 'h']) await redis.call('xgroup', 'create', 'x', group, '$', 'mkstream');
  for (let round = 0; round < 20; round += 1) {
    await redis.call('eval', "for i = 1, 5001 do redis.call('xadd', 'x', '*', 'a', 'b') end", 1, 'x');
    for (const [group, consumer, count] of [
      ['g', 'few', 1],
      ['g', 'many', 5000],
      ['h', 'many', 5000],
    ])
      await redis.call(
        'eval',
        "redis.call('xreadgroup', unpack(ARGV))",
        0,
        'group',
        group,
        consumer,
        'count',
        count,
        'streams',
        'x',
        '>',
      );
  }
  expect(await redis.call('xgroup', 'delconsumer', 'x', 'g', 'many')).toBe(':100000\r\n');
  expect(await redis.call('xpending', 'x', 'h')).toContain(':100000\r\n');
  expect(await redis.call('xgroup', 'destroy', 'x', 'h')).toBe(':1\r\n');
  expect(await redis.call('xpending', 'x', 'g')).toContain(':20\r\n');
}, 180_000);

it('delivers a backlog of 100,000 entries in one reply, without a wasted run in a thread', async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  await redis.call('xgroup', 'create', 'x', 'g', '$', 'mkstream');
  for (let round = 0; round < 20; round += 1)
    await redis.call('eval', "for i = 1, 5000 do redis.call('xadd', 'x', '*', 'a', 'b') end", 1, 'x');
  using runs = vi.spyOn(BatchThread.prototype, 'run');
  const reply = await redis.call('xreadgroup', 'group', 'g', 'c', 'streams', 'x', '>');
  expect(new Set(reply.match(/\d+-\d+/g)).size).toBe(100_000);
  expect(runs.mock.calls.map(([batch]) => batch.isLarge)).toEqual([true]);
  expect(await redis.call('xpending', 'x', 'g')).toContain(':100000\r\n');
}, 180_000);

it.each([20, 100, 400])('lets a consumer drain and trim %i entries at a full quota', async (count) => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  const run = (line: string) => redis.pipeline([line.split(' ')]);
  const key = `full${count}`;
  await run(`xgroup create ${key} g $ mkstream`);
  await redis.pipeline(Array.from({ length: count }, (_, at) => ['xadd', key, at + 1, 'field', 'value']));
  await cluster.client.cluster.setQuota(key, { bytes: 1 });
  // This gateway takes the layout from its client.
  await gateway.own.cluster.quotas();
  expect(await redis.call('xadd', key, '*', 'a', 'b')).toMatch(/^-OOM/);
  for (let left = count; left > 0;) {
    const [reply] = await run(`xreadgroup group g worker streams ${key} >`);
    const ids = reply.match(/\d+-0/g) ?? [];
    expect(await redis.call('xack', key, 'g', ...ids), reply).toBe(`:${ids.length}\r\n`);
    left -= ids.length;
  }
  expect(await run(`xtrim ${key} maxlen 0`)).toEqual([`:${count}\r\n`]);
});
