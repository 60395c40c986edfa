/** A collection that was deleted before a split can be reverted or purged after it. */
import { asStored } from '@kvorum/client/internal';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { split } from '@kvorum/test-support/split';
import { PageCollector } from '../src/services/page-collection/page-collector.ts';
import { RetainedPages } from '../src/services/page-collection/retained-pages.ts';
import { Sweeper } from '../src/services/page-collection/sweeper.ts';
import { fullPassOf } from './support/collect.ts';

const keysUnder = (prefix: string): string[] => Array.from({ length: 6 }, (_, at) => `${prefix}${at}`);
const ITEMS = Array.from({ length: 6 }, (_, at) => `${at}`.padEnd(1000, '.'));

// A count that does not divide 96 separates most pages from their keys.
it.each([4, 5])('reverts and purges deleted collections after a split into %d partitions', async (count) => {
  const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  const { client } = cluster;
  const tick = vi.spyOn(PageCollector.prototype, 'tick').mockResolvedValue();
  const gateway = await serveRedis(cluster);
  onTestFinished(async () => {
    await gateway[Symbol.asyncDispose]();
    await cluster.close();
    tick.mockRestore();
  });
  const redis = await gateway.open();
  const collect = async (): Promise<void> => {
    for (const Source of [Sweeper, Sweeper, RetainedPages]) await fullPassOf(client, Source)();
  };
  const [byKey, byPrefix, purged] = [keysUnder('key/'), keysUnder('prefix/'), keysUnder('purged/')];
  for (const key of [...byKey, ...byPrefix, ...purged]) await redis.call('rpush', key, ...ITEMS);
  const items = await redis.call('lrange', byKey[0], 0, -1);
  const versions = await Promise.all(byKey.map(async (key) => (await client.get(key, asStored({}))).version));
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime(), { interval: 1 });
  await redis.call('del', ...byKey, ...byPrefix, ...purged);
  await collect();

  await split(client, count);
  await collect();
  await client.cluster.purgeHistory({ prefix: 'purged/' });
  for (const [at, key] of byKey.entries()) await client.revert(key, versions[at]);
  expect(await client.revertPrefix('prefix/', { to })).toMatchObject({ restored: byPrefix.length, skipped: 0 });
  for (const key of [...byKey, ...byPrefix]) expect(await redis.call('lrange', key, 0, -1)).toBe(items);

  expect(await client.revertPrefix('purged/', { to })).toMatchObject({ restored: 0, skipped: 0 });
  await redis.call('del', ...byKey, ...byPrefix);
  await client.cluster.purgeHistory({ prefix: 'key/' });
  await client.cluster.purgeHistory({ prefix: 'prefix/' });
  expect(await client.count({ prefix: mapKeyToBytes(hiddenKinds.attachment) })).toBe(0);
});
