/** Clusters on small volumes. */
import { statfsSync } from 'node:fs';
import { connect } from '@kvorum/client';
import type { TestContext } from 'vitest';
import { testBench } from './bench.ts';
import { Cluster } from './cluster.ts';
import { smallDisk } from './disks.ts';

export const WAIT_MS = 30_000;

/** One server for each size in MiB. */
export async function onVolumes(skip: TestContext['skip'], sizes: readonly number[], partitions = 1) {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, sizes.length, ['--partitions', `${partitions}`]);
  const disks = cluster.addresses.map(
    ({ port }, place) =>
      smallDisk(bench, `node-${port}`, sizes[place] ?? 0) ?? skip('only root may mount a small disk'),
  );
  cluster.startAll();
  await cluster.healthy();
  const client = await connect({
    servers: cluster.addresses.map(({ host, port }) => `${host}:${port}`),
    timeoutMs: WAIT_MS,
  });
  bench.atEnd(() => client.close());
  return { cluster, client, disks };
}

export function usedShare(disk: string): number {
  const { bavail, blocks } = statfsSync(disk);
  return 1 - bavail / blocks;
}
