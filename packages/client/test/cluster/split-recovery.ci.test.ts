/** `cluster.recover` on whole nodes, after a split. */
import type { TestCluster } from '@kvorum/testing';
import { startTestCluster } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { split } from '@kvorum/test-support/split';

const skipping = skippableTime();
const KEYS = Array.from({ length: 40 }, (_, number) => `key-${number}`);

async function filled(options: Parameters<typeof startTestCluster>[0] = {}): Promise<TestCluster> {
  const cluster = await skipping(startTestCluster({ partitions: 1, ...options }));
  await skipping(Promise.all(KEYS.map((key) => cluster.client.put(key, key))));
  return cluster;
}

/** Recovers the cluster without these nodes. Returns the count of partitions, and the keys that are left. */
async function recoverWithout(cluster: TestCluster, ...lost: number[]): Promise<[number, number]> {
  cluster.kill(...lost);
  const client = await cluster.connect();
  await client.cluster.recover(await client.cluster.planRecovery());
  const found = await Promise.all(KEYS.map((key) => client.get(key)));
  const kept = found.filter((value) => value !== undefined).length;
  expect(await client.count()).toBe(kept);
  await Promise.all(KEYS.map((key) => client.put(key, 'again')));
  expect(await client.count()).toBe(KEYS.length);
  return [(client.layout?.groups.length ?? 1) - 1, kept];
}

it('recovers after a split, and splits again', async () => {
  await using cluster = await filled();
  await skipping(split(cluster.client, 4));
  expect(await skipping(recoverWithout(cluster, 1, 2))).toEqual([4, KEYS.length]);
  await skipping(split(await skipping(cluster.connect()), 8));
  expect(await skipping(cluster.client.count())).toBe(KEYS.length);
});

it('restarts empty the children of which no replica survives', async () => {
  await using cluster = await filled({ nodes: 4, replication: 1 });
  await skipping(split(cluster.client, 4));
  const groups = cluster.client.layout?.groups ?? [];
  const lost = groups.slice(2).find(({ members }) => members[0] !== groups[0]?.members[0])?.members ?? [];
  const [partitions, kept] = await skipping(recoverWithout(cluster, ...lost));
  expect([partitions, kept > 0 && kept < KEYS.length]).toEqual([4, true]);
});
