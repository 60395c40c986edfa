/** Retained pages in the backups, restores and purges of the last release's client. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it, vi } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';

async function setUp() {
  const release = await Release.of('0.8');
  const bench = testBench();
  const { cluster, ports } = await formRedisCluster(bench, 3, { partitions: 2 });
  const client = await cluster.connect();
  const count = (kind: keyof typeof hiddenKinds) => client.count({ prefix: mapKeyToBytes(hiddenKinds[kind]) });
  const released = (tool: string, ...args: string[]) =>
    outputOf(release.kvorum(tool, '-s', cluster.node(0).endpoint, ...args));
  const awaitOwners = (owners: number) => expect.poll(() => count('owner'), { timeout: WAIT_MS_MAX }).toBe(owners);
  return { bench, cluster, port: ports[0], client, count, released, awaitOwners };
}

/** Writes 200 kB for each batch. */
async function fill(redis: RespClient, key: string, batches = 1): Promise<void> {
  const items = Array.from({ length: 200 }, () => `item of ${key}`.padEnd(1000, '.'));
  for (let batch = 0; batch < batches; batch += 1) expect(await redis.call('rpush', key, ...items)).toMatch(/^:/);
}

it('a client of 0.8 backs up no retained page, and restores a list over its edited, retained pages', async () => {
  const { bench, port, count, released, awaitOwners } = await setUp();
  using redis = await RespClient.open(port);
  await fill(redis, 'kept');
  const [items, pages] = [await redis.call('lrange', 'kept', 0, -1), await count('attachment')];
  await fill(redis, 'deleted', 400);
  await redis.call('del', 'deleted');
  await awaitOwners(1);
  const file = bench.directory('backup.kvorum');
  await released('client', 'backup', file);
  expect(readFileSync(file).includes('item of deleted')).toBe(false);
  expect((await released('client', 'export')).length).toBeLessThan(1_000_000);

  await redis.call('lset', 'kept', 100, 'edited');
  await redis.call('flushall');
  await awaitOwners(0);
  expect(await count('attachment')).toBeGreaterThan(50 * pages);
  // Freeing the pages takes longer than this timeout.
  await released('client', 'restore', file, '--timeout', '2s');
  await released('client', 'verify');
  expect(await redis.call('lrange', 'kept', 0, -1)).toBe(items);
  expect(await count('attachment')).toBe(pages);
  await released('client', 'verify');
});

it('a purge by a client of 0.8 erases the retained pages of its keys, and spares a reverted list', async () => {
  const { cluster, port, client, released, awaitOwners } = await setUp();
  using redis = await RespClient.open(port);
  const isStored = (key: string) =>
    [0, 1, 2]
      .flatMap((node) => readdirSync(cluster.node(node).directory, { recursive: true, withFileTypes: true }))
      .some((file) => file.isFile() && readFileSync(path.join(file.parentPath, file.name)).includes(`item of ${key}`));
  await fill(redis, 'secret/list', 15);
  await fill(redis, 'other');
  await fill(redis, 'reverted');
  const items = await redis.call('lrange', 'reverted', 0, -1);
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime());
  await redis.call('flushall');
  await awaitOwners(0);

  // No gateway finds this one before the purge.
  await fill(redis, 'secret/{fresh}');
  await redis.call('del', 'secret/{fresh}');
  await released('cluster', 'purge', 'history', '--prefix', 'secret/', '--wait', '--yes');
  await vi.waitFor(() => expect(['secret/', 'other'].map(isStored)).toEqual([false, true]));
  expect(await client.revertPrefix('reverted', { to })).toMatchObject({ restored: 1, skipped: 0 });
  await released('cluster', 'purge', 'history', '--wait', '--yes');
  await vi.waitFor(() => expect(['other', 'reverted'].map(isStored)).toEqual([false, true]));
  expect(await redis.call('lrange', 'reverted', 0, -1)).toBe(items);
  await released('client', 'verify');
});
