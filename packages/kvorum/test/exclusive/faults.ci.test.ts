/**
 * One cluster of real servers runs every workload through one schedule of faults. Clients of single keys make progress during
 * every fault that leaves a quorum. Each workload makes progress after every fault, and its history passes its checkers.
 */
import { expect, it } from 'vitest';
import { runsOf } from '../../../../simulations/test/sample.ts';
import { startHistories } from '../../../redis/test/process/support/histories.ts';
import { planRedisCluster } from '../../../redis/test/support/redis-cluster.ts';
import { startBank } from '../../../server/test/process/support/bank.ts';
import { testBench } from '../../../server/test/process/support/bench.ts';
import { startCasCounters } from '../../../server/test/process/support/cas-counters.ts';
import { startHttpLoad } from '../../../server/test/process/support/http-load.ts';
import { behindLinks, Links } from '../../../server/test/process/support/links.ts';
import { Load } from '../../../server/test/process/support/load.ts';
import { isLinux } from '../../../server/test/process/support/platform.ts';
import { print } from '../../../server/test/process/support/print.ts';
import type { Workload } from '../../../server/test/process/support/workload.ts';
import { startContenders } from '../process/support/contenders.ts';

const PARTITIONS = 4;
const PLACES = [0, 1, 2];
const WRITERS = runsOf(48);
const ROUNDS = runsOf(3);

const progressOf = (workloads: readonly Workload[]) => Promise.all(workloads.map((each) => each.progress()));

it.runIf(isLinux)('keeps every guarantee through every fault', { timeout: 600_000 * ROUNDS }, async () => {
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
    // Each node dies once, so the leader of every key does.
    for (const place of PLACES) {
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
