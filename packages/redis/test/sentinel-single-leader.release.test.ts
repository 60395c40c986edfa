/** Which node the Redis ports name as Sentinels when the cluster has a single leader, in virtual time. */
import { expect, it } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import type { World } from '../../../simulations/src/world/world.ts';
import type { ClusterShape } from './support/simulated-gateways.ts';
import { SimulatedGateways } from './support/simulated-gateways.ts';

/** Process p runs node p + 1. The last process is preferred, and process 0 is next in the ranking. */
async function start(shape: ClusterShape = {}) {
  const cluster = new SimulatedGateways({ partitions: 4, ...shape });
  const { world, time } = cluster;
  const leader = world.processes.length - 1;
  const pass = (seconds: number) => time.pass(seconds * 1000, 50);
  const namedBy = async (processes: readonly number[]) => {
    const hosts = new Set<string>();
    for (const each of processes)
      hosts.add((await time.until(cluster.redisAt(each).call('sentinel', 'get-master-addr-by-name', 'kvorum')))?.[0]);
    return [...hosts].join();
  };
  const leadsAll = (process: number) =>
    world
      .node(process)!
      .report()
      .groups.every(({ leading }) => leading);
  const admin = cluster.clientAt(0);
  await time.until(admin.cluster.change({ type: 'leaders', mode: 'single', node: leader + 1 }));
  await time.until(admin.close());
  await pass(4);
  /** The hosts that process 1 announces as the new primary from now on. */
  const switches: string[] = [];
  const subscriber = cluster.redisAt(1);
  subscriber.on('message', (_, message) => switches.push(message.split(' ')[3]));
  await time.until(subscriber.subscribe('+switch-master'));
  return { cluster, world, pass, namedBy, leadsAll, leader, switches };
}

const FAULTS: Record<string, (world: World) => unknown> = {
  'is paused': (world) => world.pause(2),
  'is cut off': (world) => [0, 1].forEach((other) => world.network.cut(2, other)),
  'loses packets': (world) => [0, 1].forEach((other) => world.network.losePackets(2, other, 0.2)),
  'has a slow disk': (world) => (world.disk(2).slowness = 500),
  'has a full disk': (world) => (world.disk(2).full = true),
};

it.each(sampleOf(Object.keys(FAULTS), 5))('follows the leader to one stand-in and back when it %s', async (fault) => {
  const { cluster, world, pass, namedBy, leadsAll, switches } = await start();
  expect(await namedBy([0, 1, 2])).toBe('db2');
  FAULTS[fault](world);
  const writer = cluster.redisAt(0);
  for (let second = 0; second < 20; second += 1) {
    void Promise.allSettled([writer.set(`key${second}`, second)]);
    await pass(1);
  }
  expect([leadsAll(0), await namedBy([0, 1])]).toEqual([true, 'db0']);
  world.network.healAll();
  world.resume(2);
  world.disk(2).full = false;
  world.disk(2).slowness = 1;
  await pass(40);
  expect([leadsAll(2), await namedBy([0, 1, 2])]).toEqual([true, 'db2']);
  expect(switches).toEqual(['db0', 'db2']);
});

it('names the stand-in at once when the leader is killed, and the leader after its restart', async () => {
  const { cluster, world, pass, namedBy, switches } = await start();
  world.kill(2);
  await pass(1);
  expect(await namedBy([0, 1])).toBe('db0');
  await cluster.restart(2, 6379);
  await pass(15);
  expect(switches).toEqual(['db0', 'db2']);
});

it('stays with a leader that has lost a link, because it keeps its partitions', { tags: 'release' }, async () => {
  const { world, pass, leadsAll, switches } = await start();
  world.network.cut(2, 0);
  await pass(15);
  expect([leadsAll(2), switches]).toEqual([true, []]);
});

it('does not send the load of a saturated leader to the next node', { tags: 'release' }, async () => {
  const { cluster, world, pass, leadsAll, switches } = await start();
  cluster.saturated.add(2);
  for (let stall = 0; stall < 10; stall += 1) {
    world.pause(2);
    await pass(0.7);
    world.resume(2);
    await pass(0.3);
  }
  cluster.saturated.clear();
  await pass(60);
  expect([leadsAll(2), switches, cluster.dismissals]).toEqual([true, [], []]);
});

it('names the leader of a cluster with more nodes than replicas', { tags: 'release' }, async () => {
  const { cluster, world, pass, namedBy, leader } = await start({ nodes: 7, partitions: 7 });
  expect(await namedBy(cluster.ports)).toBe(`db${leader}`);
  world.kill(leader);
  await pass(5);
  expect(await namedBy(cluster.ports.slice(0, -1))).toBe('db0');
});

it('keeps naming one other node if the leader has no Redis port', { tags: 'release' }, async () => {
  const { pass, namedBy, leadsAll, switches } = await start({ ports: [0, 1] });
  await pass(10);
  expect([leadsAll(2), switches]).toEqual([true, []]);
  expect(await namedBy([0, 1])).toMatch(/^db[01]$/);
});
