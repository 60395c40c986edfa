/** Real servers that each serve the Redis protocol on a port of their own. */
import type { Bench } from '../servers/bench.ts';
import { freePort } from '../servers/bench.ts';
import type { ClusterOptions } from '../servers/cluster.ts';
import { Cluster } from '../servers/cluster.ts';
import { Release } from '../servers/release.ts';

/** Chooses the ports, and starts nothing. */
export async function planRedisCluster(bench: Bench, size: number, options: ClusterOptions = {}) {
  const cluster = await Cluster.plan(bench, size, options);
  if ((options.mode ?? 'open') !== 'open') await cluster.security.init();
  const ports: number[] = [];
  while (ports.length < size) ports.push(await freePort());
  // Earlier releases allow every flush, and lack the flag.
  const flushFlags = [undefined, Release.current.server[0]].includes(options.program?.[0])
    ? ['--redis-allow-flush']
    : [];
  /** Starts or restarts a node with its Redis port. */
  const start = (place: number) => cluster.start(place, { flags: ['--redis-port', `${ports[place]}`, ...flushFlags] });
  return { cluster, ports, start };
}

export type RedisCluster = Awaited<ReturnType<typeof planRedisCluster>>;

export async function formRedisCluster(bench: Bench, size: number, options?: ClusterOptions): Promise<RedisCluster> {
  const servers = await planRedisCluster(bench, size, options);
  servers.ports.forEach((_, place) => servers.start(place));
  await servers.cluster.healthy();
  return servers;
}
