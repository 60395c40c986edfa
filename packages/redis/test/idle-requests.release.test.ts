/** The background work of gateways whose nodes host only some partitions, in virtual time. */
import { Partition, transactionPartsOf } from '@kvorum/client/internal';
import type { GroupId, KeyRange } from '@kvorum/common';
import { groupOfKey, keysWith, mapKeyToBytes } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sampleOf } from '@kvorum/test-support/sample';
import type { Client } from '@kvorum/client';
import { DiskGuard } from '../../server/src/core/features/disk-space/disk-guard.ts';
import type { ClusterShape } from './support/simulated-gateways.ts';
import { SimulatedGateways } from './support/simulated-gateways.ts';

const REQUESTS_PER_SECOND_MAX = 2;
const OWNER_RECORDS = keysWith(mapKeyToBytes(hiddenKinds.owner));
const PAGES = keysWith(mapKeyToBytes(hiddenKinds.attachment));
const ITEMS = Array<string>(20).fill('x'.repeat(1000));
const NAMES = Array.from({ length: 200 }, (_, place) => `list${place}`);

function start(shape: ClusterShape) {
  const cluster = new SimulatedGateways(shape);
  const { world, time, ports } = cluster;
  const client = cluster.clientAt(0);
  const layout = world.node(0)!.knownLayout!;
  const groupOf = (name: string) => groupOfKey(layout, mapKeyToBytes(name));
  const pass = (seconds: number) => time.pass(seconds * 1000);
  return {
    cluster,
    client,
    time,
    pass,
    redis: cluster.redisAt(ports[0]!),
    hostsOf: (name: string) => layout.groups[groupOf(name)]!.members.map((id) => world.processOf(id)!),
    pagesBeside: (name: string) => time.until(countIn(client, groupOf(name), PAGES)),
    ownersBeside: (name: string) => time.until(countIn(client, groupOf(name), OWNER_RECORDS)),
    /** Lets the slowest poll notice the last write, and then counts for one period of it. */
    idleRate: async () => {
      await pass(70);
      return (await cluster.countDuring(() => pass(60))).requests / 60;
    },
  };
}

const SHAPES = [
  { nodes: 6, spares: 1, partitions: 48 },
  { nodes: 5, ports: [2, 4] },
  { nodes: 3, spares: 1, ports: [3] },
  { nodes: 9, partitions: 48 },
];

async function countIn(client: Client, group: GroupId, range: KeyRange): Promise<number> {
  let keys = 0;
  for await (const { count } of transactionPartsOf(client).countWithTtlsIn(Partition.of({}, group), range))
    keys += count;
  return keys;
}

it.each(sampleOf(SHAPES, SHAPES.length))(
  '%j sends few requests while clients block, and retains and then frees a list deleted on other nodes',
  async (shape) => {
    const { cluster, client, time, redis, pass, hostsOf, pagesBeside, ownersBeside, idleRate } = start(shape);
    const name = NAMES.find((each) => !hostsOf(each).includes(cluster.ports[0]!))!;
    await time.until(redis.rpush(name, ...ITEMS));
    for (const port of cluster.ports) void Promise.allSettled([cluster.redisAt(port).blpop(`empty${port}`, 0)]);
    expect(await idleRate()).toBeLessThanOrEqual(REQUESTS_PER_SECOND_MAX);
    expect(await time.until(redis.info('keyspace'))).toContain('db0:keys=1,');
    expect(await pagesBeside(name)).toBeGreaterThan(0);
    await time.until(redis.del(name));
    await pass(25);
    expect(await ownersBeside(name)).toBe(0);
    expect(await pagesBeside(name)).toBeGreaterThan(0);
    await time.until(client.cluster.setHistory({ enabled: false }));
    await pass(25);
    expect(await pagesBeside(name)).toBe(0);
  },
);

it('six nodes idle at a nearly full quota, and a delete makes room within ten seconds', async () => {
  const { client, time, redis, pass, hostsOf, ownersBeside, idleRate } = start({ nodes: 6 });
  const name = NAMES.find((each) => !hostsOf(each).includes(0))!;
  await time.until(redis.rpush(name, ...ITEMS));
  await time.until(client.cluster.setQuota('list', { bytes: 21_000 }));
  expect(await idleRate()).toBeLessThanOrEqual(REQUESTS_PER_SECOND_MAX);
  await time.until(redis.del(name));
  await pass(10);
  expect(await ownersBeside(name)).toBe(0);
  expect(await time.until(redis.rpush(name, ...ITEMS.slice(10)))).toBe(10);
});

it('frees a deleted list within six seconds while another partition has no quorum', async () => {
  const { cluster, client, time, redis, pass, hostsOf, pagesBeside } = start({ nodes: 5, ports: [0] });
  await time.until(client.cluster.setHistory({ exclude: ['list'] }));
  const hosted = NAMES.filter((each) => hostsOf(each).includes(0));
  const lost = hosted[0]!;
  const victims = hostsOf(lost).filter((process) => process !== 0);
  const name = hosted.find((each) => !victims.every((victim) => hostsOf(each).includes(victim)))!;
  await time.until(Promise.all([redis.rpush(lost, ...ITEMS), redis.rpush(name, ...ITEMS)]));
  await pass(6);
  for (const victim of victims) cluster.world.kill(victim);
  await pass(6);
  await time.until(redis.del(name));
  await pass(6);
  expect(await pagesBeside(name)).toBe(0);
});

it('idle subscribers at three nodes stay within the budget of requests per second', async () => {
  const { cluster, time, idleRate } = start({ nodes: 3 });
  for (const port of cluster.ports) await time.until(cluster.redisAt(port).subscribe('channel'));
  expect(await idleRate()).toBeLessThanOrEqual(REQUESTS_PER_SECOND_MAX);
});

it('a retained list survives a restart, costs almost no requests, and expires with the history', async () => {
  const { cluster, client, time, redis, pass, pagesBeside, ownersBeside, idleRate } = start({
    nodes: 3,
    partitions: 2,
    ports: [0],
  });
  await time.until(client.cluster.setHistory({ ageMs: 180_000 }));
  await time.until(redis.rpush('list', ...ITEMS));
  await time.until(redis.del('list'));
  await pass(15);
  expect(await ownersBeside('list')).toBe(0);
  cluster.world.kill(0);
  cluster.restart(0, 6379);
  const layoutPollsPerSecondMax = 0.1;
  expect(await idleRate()).toBeLessThanOrEqual(layoutPollsPerSecondMax);
  expect(await pagesBeside('list')).toBeGreaterThan(0);
  await pass(60);
  expect(await pagesBeside('list')).toBe(0);
});

it('an idle partition frees a retained list when no disk space is left for the history', async () => {
  const { time, redis, pass, pagesBeside, ownersBeside } = start({ nodes: 3, partitions: 2, ports: [0] });
  await time.until(redis.rpush('list', ...ITEMS));
  await time.until(redis.del('list'));
  await pass(20);
  expect(await ownersBeside('list')).toBe(0);
  expect(await pagesBeside('list')).toBeGreaterThan(0);
  const spare = vi.spyOn(DiskGuard.prototype, 'spareForHistory').mockReturnValue(0);
  onTestFinished(() => spare.mockRestore());
  await pass(7);
  expect(await pagesBeside('list')).toBe(0);
});
