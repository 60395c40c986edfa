/** Real servers that each serve the Redis protocol on a port of their own. */
import type { Bench } from '../../../server/test/process/support/bench.ts';
import { freePort } from '../../../server/test/process/support/bench.ts';
import type { ClusterOptions } from '../../../server/test/process/support/cluster.ts';
import { Cluster } from '../../../server/test/process/support/cluster.ts';

export async function formRedisCluster(bench: Bench, size: number, options: ClusterOptions = {}) {
  const cluster = await Cluster.plan(bench, size, options);
  if ((options.mode ?? 'open') !== 'open') await cluster.security.init();
  const ports: number[] = [];
  while (ports.length < size) ports.push(await freePort());
  /** Starts or restarts a node with its Redis port. */
  const start = (place: number) => cluster.start(place, { flags: ['--redis-port', `${ports[place]}`] });
  ports.forEach((_, place) => start(place));
  await cluster.healthy();
  return { cluster, ports, start };
}
