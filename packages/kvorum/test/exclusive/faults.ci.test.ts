/**
 * One cluster of real servers runs every workload through one schedule of faults. Clients of single keys make progress
 * during every fault that leaves a quorum. Each workload makes progress after every fault, and its history passes its
 * checkers.
 */
import { expect, it } from 'vitest';
import { startHistories } from '@kvorum/test-support/redis/histories';
import { planRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { completeOr, sampleOf } from '@kvorum/test-support/sample';
import { startBank } from '@kvorum/test-support/servers/bank';
import { testBench } from '@kvorum/test-support/servers/bench';
import { startCasCounters } from '@kvorum/test-support/servers/cas-counters';
import { startHttpLoad } from '@kvorum/test-support/servers/http-load';
import { behindLinks, Links } from '@kvorum/test-support/servers/links';
import { Load } from '@kvorum/test-support/servers/load';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { print } from '@kvorum/test-support/servers/print';
import type { Workload } from '@kvorum/test-support/servers/workload';
import { startContenders } from '../process/support/contenders.ts';

const PARTITIONS = 4;
const PLACES = [0, 1, 2];
const WRITERS = completeOr(48, 10);
const ROUNDS = completeOr(3, 1);

const progressOf = (workloads: readonly Workload[]) => Promise.all(workloads.map((each) => each.progress()));

it.runIf(isLinux)('stays correct under kills, a pause and a cut link', { timeout: 600_000 * ROUNDS }, async () => {
  const bench = testBench();
  const servers = await planRedisCluster(bench, PLACES.length, { partitions: PARTITIONS, flags: behindLinks });
  const { cluster, start } = servers;
  const links = await Links.between(cluster);
  PLACES.forEach(start);
  await cluster.healthy();

  const writes = await Load.onEveryGroup(bench, cluster.client(), WRITERS, 'once');
  const contenders = await startContenders(cluster);
  const bank = await startBank(cluster);
  const onSingleKeys: Workload[] = [
    { progress: () => writes.progressOfEach(), check: () => writes.check(cluster.client()) },
    startCasCounters(cluster),
    contenders,
  ];
  const ofLibrary = [...onSingleKeys, bank];
  const all = [...ofLibrary, startHttpLoad(cluster), await startHistories(bench, servers, 1)];
  const recover = async (fault: string): Promise<void> => {
    await cluster.healthy();
    await progressOf(all);
    print(`recovered from ${fault}`);
  };
  await progressOf(all);

  for (let round = 1; round <= ROUNDS; round += 1) {
    // In the release tier each node dies once, so the leader of every key does.
    for (const place of sampleOf(PLACES, 3)) {
      const resumeHolder = await contenders.pauseHolder(place);
      await cluster.node(place).kill();
      await progressOf(all);
      await resumeHolder();
      start(place);
      await recover(`the kill of node ${place}`);
    }

    const { server: paused } = await cluster.leaderOf(1);
    paused.signal('SIGSTOP');
    // HTTP and Redis clients wait for the node that they have asked.
    await progressOf(ofLibrary).finally(() => paused.signal('SIGCONT'));
    await recover('a pause');

    // A cluster snapshot fails while the node that coordinates it is cut off from a leader.
    await bank.withoutSnapshots(async () => {
      const leader = cluster.nodes.indexOf(await cluster.leaderOf(1));
      const other = (leader + 1) % PLACES.length;
      links.cut(leader, other);
      try {
        await cluster.untilSuspected(cluster.node(leader), cluster.node(other));
        await progressOf(onSingleKeys);
      } finally {
        links.heal();
      }
    });
    await recover('a cut link');

    await cluster.endAll('SIGKILL');
    PLACES.forEach(start);
    await recover('the death of all nodes');
  }

  await Promise.all(all.map((workload) => workload.check()));

  // The writes must also be there when no client can have repeated them.
  await cluster.endAll('SIGKILL');
  PLACES.forEach(start);
  await cluster.healthy();
  await writes.check(cluster.client());
  expect(await (await cluster.connect()).verify()).toMatchObject({ differing: 0 });
});
