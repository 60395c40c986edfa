/**
 * A cluster of one that has values in each of its groups and has ended: made once, copied for each test that does
 * something to it.
 */
import type { Bench } from './bench.ts';
import { Cluster } from './cluster.ts';

export const SMALL = { partitions: 2 };
export const VALUES = 20;
/** Of `key-${n}`. */
export const valueOf = (n: number): string => `value-${n}`.repeat(100);

export async function stoppedCluster(bench: Bench, signal: 'SIGTERM' | 'SIGKILL'): Promise<Cluster> {
  const cluster = await Cluster.form(bench, 1, SMALL);
  const client = cluster.client();
  for (let n = 0; n < VALUES; n += 1) await client.put(`key-${n}`, valueOf(n));
  await cluster.server(0).end(signal);
  return cluster;
}
