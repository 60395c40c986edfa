/** Redis data across the downtime of a real server. A clock that is ahead at its restart stands for that downtime. */
import { once } from 'node:events';
import type { Job } from 'bullmq';
import { Redis } from 'ioredis';
import { expect, it, vi } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';
import { BullMq } from './support/bullmq.ts';

const DAY_S = 86_400;
const TEN_DAYS_LATER = `--import=data:text/javascript,const { now } = Date; Date.now = () => now() + ${10 * DAY_S}e3`;

it('Redis TTLs count ten days of downtime, and a BullMQ queue loses no job', async () => {
  const bench = testBench();
  const { cluster, ports } = await formRedisCluster(bench, 1, { partitions: 2 });
  const port = ports[0] as number;
  const app = new BullMq(bench, 'mail');
  const queue = app.queue(port);
  const names = ['active', 'waiting', 'prioritized', 'delayed'];
  await queue.add('active', {});
  const holder = app.worker(port, null, { lockDuration: DAY_S * 1000 });
  const active = (await holder.getNextJob('token')) as Job;
  await holder.close(true);
  await queue.add('waiting', {});
  await queue.add('prioritized', {}, { priority: 5 });
  const delayed = await queue.add('delayed', {}, { delay: DAY_S * 1000 });
  const redis = new Redis(port, HOST, { maxRetriesPerRequest: null }).on('error', () => undefined);
  bench.atEnd(() => redis.disconnect());
  await redis
    .multi()
    .set('session', 'x', 'EX', DAY_S)
    .set('invitation', 'x', 'EX', 30 * DAY_S)
    .exec();
  const lock = `bull:mail:${active.id}:lock`;
  expect(await redis.exists(lock)).toBe(1);

  await cluster.endAll('SIGKILL');
  cluster.start(0, { flags: ['--redis-port', `${port}`], nodeOptions: [TEN_DAYS_LATER] });
  await cluster.healthy();
  expect(await redis.exists('session', lock)).toBe(0);
  expect((await redis.ttl('invitation')) / DAY_S).toBeCloseTo(20);

  const done: string[] = [];
  const worker = app.worker(port, async ({ name }) => void done.push(name), { stalledInterval: 100 });
  expect(await once(worker, 'stalled')).toContain(active.id);
  // BullMQ judges delays by the worker's clock, which has not moved.
  await delayed.promote();
  await vi.waitUntil(async () => (await queue.getCompletedCount()) === names.length, WAIT_MS_MAX);
  expect(done.sort()).toEqual(names.sort());
});
