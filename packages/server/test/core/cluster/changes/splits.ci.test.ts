/** Whole nodes that plan, commit, cancel and finish a split. */
import { expect, it } from 'vitest';
import { MemoryCluster } from '@kvorum/test-support/core/memory-cluster';
import { expectKeys, filled, markRestore } from './split-rig.ts';

const INTO_FOUR = { type: 'partitions', count: 4 } as const;

it('splits, spreads the new partitions, and reports each step', () => {
  const cluster = MemoryCluster.form(4, { partitions: 1 });
  cluster.split(4);
  const { groups, formerCounts } = cluster.layout;
  const loads = cluster.ids.map((id) => groups.slice(1).filter(({ members }) => members.includes(id)).length);
  expect([formerCounts, loads]).toEqual([[1], [3, 3, 3, 3]]);
  const { node, log, metrics } = cluster.server(1);
  expect(log).toMatch(/prepare a split from 1 into 4.*has committed.*all 4 partitions serve.*change is complete/s);
  node.collectMetrics();
  expect(metrics.value('partitions')).toBe(4);
});

it('goes on when the coordinator dies', () => {
  const cluster = MemoryCluster.form(3, { partitions: 1 });
  cluster.request(1, INTO_FOUR);
  cluster.kill(cluster.server(1).node.group(0)?.leader ?? 0);
  cluster.settle();
  expect(cluster.layout.groups).toHaveLength(5);
});

it('cancels the split when a disk fills, and can split afterwards', () => {
  const cluster = MemoryCluster.form(3, { partitions: 1 });
  cluster.request(1, INTO_FOUR);
  cluster.server(3).isFull = true;
  cluster.settle();
  expect(cluster.layout.failure).toMatch(/the split was cancelled without loss: the disk of n3/);
  expect(cluster.layout.groups).toHaveLength(2);
  cluster.server(3).isFull = false;
  cluster.until(() => cluster.request(1, INTO_FOUR, true)?.type === 'layout');
  cluster.run(2000);
  cluster.split(4);
  expect(cluster.layout.groups).toHaveLength(5);
});

it('refuses a split at any member, if the disk of another has become short since the plan', () => {
  const cluster = filled();
  expect(cluster.request(1, INTO_FOUR, true)?.type).toBe('layout');
  Object.assign(cluster.server(3).stateStorage, { liveBytes: 0.4 * 2 ** 30, commonShare: 1 });
  Object.assign(cluster.server(3).logStorage, { space: { freeBytes: 2 ** 30, reserveBytes: 0, isLow: false } });
  const { epoch } = cluster.layout;
  const message = expect.stringMatching(/n3 needs 2 ?GiB and can spare .*; free some space/);
  for (const port of [1, 3]) expect(cluster.request(port, INTO_FOUR)).toMatchObject({ code: 'bad-request', message });
  expect(cluster.layout.epoch).toBe(epoch);
});

it('refuses a split while a member that counts as up does not report its disk', () => {
  const cluster = MemoryCluster.form(3, { partitions: 1 });
  cluster.kill(3);
  const message = expect.stringMatching(/cannot get the status of n3; .*repeat the command/);
  expect(cluster.request(1, INTO_FOUR)).toMatchObject({ code: 'unavailable', message });
  expect(cluster.layout.goal).toBeUndefined();
  cluster.until(() => cluster.request(1, INTO_FOUR)?.type === 'layout');
  cluster.settle();
  expect(cluster.layout.groups).toHaveLength(5);
});

it('refuses a split during a restore, also at a member without the marker', () => {
  const cluster = filled(2, { partitions: 1, replication: 1 });
  markRestore(cluster);
  const message = expect.stringContaining('a restore is unfinished; finish or abandon it');
  for (const port of [1, 2]) expect(cluster.request(port, INTO_FOUR)).toMatchObject({ code: 'bad-request', message });
  expect(cluster.layout.goal).toBeUndefined();
});

it('commits only after the end of a restore that has begun during the preparation', () => {
  const cluster = filled();
  cluster.request(1, INTO_FOUR);
  const finishRestore = markRestore(cluster);
  cluster.run(3000);
  expect([cluster.layout.groups.length, cluster.layout.goal?.partitions]).toEqual([2, 4]);
  finishRestore();
  cluster.settle();
  expect(cluster.layout.groups).toHaveLength(5);
  expectKeys(cluster, 3);
});
