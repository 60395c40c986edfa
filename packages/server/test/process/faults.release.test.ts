/**
 * Runs real servers under every kind of fault, in a seeded order and without waiting for their recovery: single and
 * repeated kills, pauses, links cut in one or both directions and, as root, full or failing disks. The history must be
 * linearizable, and the replicas must converge in the end.
 *
 * `npm run soak` does the same for as long as it is told.
 */
import { Noise } from '@kvorum/testing';
import { it } from 'vitest';
import { completeOr, seedsUpTo } from '@kvorum/test-support/sample';
import { Bench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { pause } from '@kvorum/test-support/servers/deadline';
import { smallDisk } from '@kvorum/test-support/servers/disks';
import type { Fault } from '@kvorum/test-support/servers/fault-run';
import { FaultRun } from '@kvorum/test-support/servers/fault-run';
import * as faults from '@kvorum/test-support/servers/faults';
import { behindLinks, Links } from '@kvorum/test-support/servers/links';
import { Load } from '@kvorum/test-support/servers/load';
import { isPosix } from '@kvorum/test-support/servers/platform';
import { whyNoTrace } from '@kvorum/test-support/servers/system-calls';

/** Every seed has every fault. A multiple of 3 has five servers, and any other seed has three. */
const SEEDS = completeOr(seedsUpTo(10), [1, 3]);
const FAULT_MS: readonly [min: number, max: number] = [200, 2500];
const QUIET_MS: readonly [min: number, max: number] = [100, 1500];
const CLIENTS = 8;
const THINK_MS = 20;
const DISK_MIB = 256;
const HEALED_OPERATIONS = 200;

it.runIf(isPosix).concurrent.each(SEEDS)(
  'stays linearizable under mixed faults (seed %i)',
  { timeout: 300_000 },
  endureFaults,
);

const soakMinutes = Number(process.env['SOAK_MINUTES'] ?? 0);
it.runIf(soakMinutes > 0)('soak', { timeout: (soakMinutes + 5) * 60_000 }, async () => {
  const endMs = performance.now() + soakMinutes * 60_000;
  for (let seed = Number(process.env['SOAK_SEED'] ?? 1); performance.now() < endMs; seed += 1) {
    await endureFaults(seed);
  }
});

async function endureFaults(seed: number): Promise<void> {
  const bench = new Bench();
  try {
    await endure(seed, bench);
  } finally {
    await bench.close();
  }
}

async function endure(seed: number, bench: Bench): Promise<void> {
  const noise = new Noise(seed);
  const between = ([min, max]: readonly [number, number]): number => min + noise.below(max - min);
  const size = seed % 3 === 0 ? 5 : 3;
  const cluster = await Cluster.plan(bench, size, { partitions: seed % 3 === 1 ? 'default' : 4, flags: behindLinks });
  const links = await Links.between(cluster);
  /** Each gets the places of all nodes, starting with a random one. */
  const remaining: ((...places: number[]) => Fault)[] = [
    (place) => faults.killed(cluster, place),
    () => faults.allKilled(cluster),
    (place) => faults.killedInHaste(cluster, [place, place, place, place], () => noise.below(1000)),
    (...places) => faults.killedInHaste(cluster, places.slice(0, 3), () => noise.below(2000)),
    (place) => faults.paused(cluster, place),
    (place) => faults.cutOff(links, place),
    (a, b) => faults.linkCut(links, a, b),
    (a, b) => faults.unheard(links, a, [b]),
    (place, ...others) => faults.unheard(links, place, others),
  ];
  if (smallDisk(bench, `node-${cluster.address(0).port}`, DISK_MIB) !== undefined) {
    remaining.push(() => faults.fullDisk(cluster, 0));
    if (whyNoTrace() === undefined) remaining.push((place) => faults.failingDisk(cluster, place));
  }
  cluster.startAll();
  await cluster.healthy();
  const clients = Array.from({ length: CLIENTS }, () => cluster.client());
  const load = new Load(bench, clients, { pauseMs: THINK_MS });
  const run = new FaultRun({ cluster }, [
    {
      progress: () => load.progress(HEALED_OPERATIONS),
      async check() {
        await load.stop();
        load.expectLinearizable(`seed ${seed}`);
      },
    },
  ]);

  await run.progress();
  while (remaining.length > 0) {
    const [faultAt] = remaining.splice(noise.below(remaining.length), 1);
    const first = noise.below(size);
    const places = cluster.nodes.map((_, place) => (place + first) % size);
    await run.inflict(faultAt(...places), () => pause(between(FAULT_MS)));
    await pause(between(QUIET_MS));
  }
  await run.recover();
  await run.check();
  await cluster.caughtUp();
}
