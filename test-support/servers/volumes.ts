/** Clusters on small volumes. */
import { statfsSync } from 'node:fs';
import type { TestContext } from 'vitest';
import { testBench } from './bench.ts';
import { Cluster } from './cluster.ts';
import { WAIT_MS_MAX } from './deadline.ts';
import { smallDisk } from './disks.ts';

/** One server for each size in MiB. */
export async function onVolumes(skip: TestContext['skip'], sizes: readonly number[], partitions = 1) {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, sizes.length, { partitions });
  const disks = cluster.addresses.map(
    ({ port }, place) =>
      smallDisk(bench, `node-${port}`, sizes[place] ?? 0) ?? skip('only root may mount a small disk'),
  );
  cluster.startAll();
  await cluster.healthy();
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
  return { cluster, client, disks };
}

export function usedShare(disk: string): number {
  const { bavail, blocks } = statfsSync(disk);
  return 1 - bavail / blocks;
}
