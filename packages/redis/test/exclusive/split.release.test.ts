/** Three real servers split their partitions twice under every kind of load, and lose a leader during each split. */
import type { Client } from '@kvorum/client';
import { expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { PATIENT, startBank } from '@kvorum/test-support/servers/bank';
import { testBench } from '@kvorum/test-support/servers/bench';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load, loadClient } from '@kvorum/test-support/servers/load';
import { print } from '@kvorum/test-support/servers/print';
import { startIndexedWrites, startJobs, startLocks, startWatches } from './split/workloads.ts';

const TIMEOUT_MS = 600_000;

const partitionsOf = ({ layout }: Client): number => (layout?.groups.length ?? 1) - 1;

it('splits one partition into 4 and then 12, while leaders are killed', { timeout: TIMEOUT_MS }, async () => {
  const bench = testBench();
  const { cluster, ports, start } = await formRedisCluster(bench, 3, { partitions: 'default' });
  const admin = await cluster.connect(PATIENT);
  const load = Load.withCounters(bench, [await cluster.connect(PATIENT)]);
  const workloads = [
    { progress: () => load.progressOfEach(), check: () => load.check(loadClient(admin)) },
    await startBank(cluster),
    await startLocks(cluster),
    await startWatches(cluster),
    await startIndexedWrites(cluster),
    startJobs(bench, ports),
  ];
  const progress = () => Promise.all(workloads.map((workload) => workload.progress()));

  /** The killed node stays down until the split is complete, and then has to catch up. */
  async function split(count: number, group: number, isTimeToKill: () => boolean): Promise<void> {
    const victim = await cluster.leaderOf(group);
    const startMs = performance.now();
    const kill = until('time to kill', WAIT_MS_MAX, isTimeToKill).then(() => victim.kill());
    await Promise.all([admin.cluster.change({ type: 'partitions', count }), kill]);
    expect(partitionsOf(admin)).toBe(count);
    print(`${count} partitions after ${Math.round(performance.now() - startMs)} ms`);
    start(cluster.nodes.indexOf(victim));
    await cluster.healthy();
    await progress();
  }

  await progress();
  await split(4, 1, () => admin.layout?.goal !== undefined || partitionsOf(admin) === 4);
  await split(12, 2, () => partitionsOf(admin) === 12);

  for (const workload of workloads) await workload.check();
  for (const { groups } of await cluster.statuses()) expect(groups).toHaveLength(1 + 12);
});
