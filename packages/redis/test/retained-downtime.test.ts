/** Retained collections after the downtime of a whole cluster. */
import { SystemClock } from '@kvorum/client';
import { startTestCluster } from '@kvorum/testing';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { PageCollector } from '../src/services/page-collection/page-collector.ts';
import { RetainedPages } from '../src/services/page-collection/retained-pages.ts';
import { Sweeper } from '../src/services/page-collection/sweeper.ts';
import { fullPassOf } from './support/collect.ts';

const DAY_MS = 86_400_000;

afterEach(() => void vi.restoreAllMocks());

it('a deleted collection can be reverted after two days of downtime', async () => {
  vi.spyOn(PageCollector.prototype, 'tick').mockResolvedValue();
  const cluster = await startTestCluster({ nodes: 1, partitions: 2 });
  onTestFinished(() => cluster.close());
  const { client } = cluster;
  const collect = async (): Promise<void> => {
    for (const pass of [fullPassOf(client, Sweeper), fullPassOf(client, RetainedPages)]) await pass().then(pass);
  };
  await using gateway = await serveRedis(cluster);
  const redis = await gateway.open();
  await redis.call('rpush', 'list', ...Array.from({ length: 6 }, (_, at) => `${at}`.padEnd(1000, '.')));
  const deleted = await client.ttl('list');
  await redis.call('del', 'list');
  await collect();

  const { now } = Date;
  vi.spyOn(Date, 'now').mockImplementation(() => now() + 2 * DAY_MS);
  vi.spyOn(SystemClock.prototype, 'wallMs').mockImplementation(() => Date.now());
  cluster.restart(1);
  await client.count();
  await collect();
  await expect(client.revert('list', deleted?.version ?? 0)).resolves.toBeDefined();
});
