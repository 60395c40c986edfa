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
import { FaultRun } from '@kvorum/test-support/servers/fault-run';
import { allKilled, killed, linkCut, noticed, paused } from '@kvorum/test-support/servers/faults';
import { startHttpLoad } from '@kvorum/test-support/servers/http-load';
import { behindLinks, Links } from '@kvorum/test-support/servers/links';
import { Load } from '@kvorum/test-support/servers/load';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { startContenders } from '../process/support/contenders.ts';

const PARTITIONS = 4;
const PLACES = [0, 1, 2];
const WRITERS = completeOr(48, 10);
const ROUNDS = completeOr(3, 1);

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
  const onSingleKeys = [writes.asWorkload(cluster.client()), startCasCounters(cluster), contenders];
  const ofLibrary = [...onSingleKeys, bank];
  const run = new FaultRun(servers, [...ofLibrary, startHttpLoad(cluster), await startHistories(bench, servers, 1)]);
  const placeOfLeader = async () => cluster.nodes.indexOf(await cluster.leaderOf(1));
  await run.progress();

  for (let round = 1; round <= ROUNDS; round += 1) {
    // In the release tier each node dies once, so the leader of every key does.
    for (const place of sampleOf(PLACES, 3)) {
      const resumeHolder = await contenders.pauseHolder(place);
      await run.endure({ ...killed(cluster, place), repair: resumeHolder });
    }

    // HTTP and Redis clients wait for the node that they have asked.
    await run.endure(paused(cluster, await placeOfLeader()), ofLibrary);

    // A cluster snapshot fails while the node that coordinates it is cut off from a leader.
    await bank.withoutSnapshots(async () => {
      const leader = await placeOfLeader();
      const other = (leader + 1) % PLACES.length;
      const cut = noticed(linkCut(links, leader, other), cluster, leader, other);
      await run.inflict(cut, () => run.progress(onSingleKeys));
    });
    await run.recover();

    await run.endure(allKilled(cluster), []);
  }
  await run.check();

  // The writes must also be there when no client can have repeated them.
  await run.inflict(allKilled(cluster));
  await cluster.healthy();
  await writes.check(cluster.client());
  expect(await (await cluster.connect()).verify()).toMatchObject({ differing: 0 });
});
