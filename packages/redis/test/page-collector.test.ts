/** The background work of three gateways, on a clock that the test advances. */
import type { Client } from '@kvorum/client';
import { groupOfKey, KvorumError, mapKeyToBytes, settingsWith } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import type { NetworkClient } from '../../client/src/client/network-client.ts';
import { Services } from '../src/services/services.ts';

const NO_HISTORY = { bytes: 0, ageMs: 1000, sinceMs: 0 };
const PAGES_AND_OWNERS = { from: mapKeyToBytes(hiddenKinds.attachment), to: mapKeyToBytes(hiddenKinds.named) };

/** Stores one large list, whose key and pages lie in different partitions. Node 1 has no Redis port; 2 to 4 have. */
async function setUp({ hostsReplicas = true, hasQuota = false } = {}) {
  const cluster = await startTestCluster({ nodes: 1, partitions: 4 });
  const { client } = cluster;
  if (hasQuota) await client.cluster.setQuota('list', { bytes: 1e6 });
  const layout = await client.ready();
  const groupOf = (key: string) => groupOfKey(layout, mapKeyToBytes(key));
  const oldName = ['a', 'b', 'c', 'd'].find((name) => groupOf(name) !== groupOf('list')) as string;
  {
    await using gateway = await serveRedis(cluster);
    using redis = await gateway.open();
    await redis.call('rpush', oldName, ...Array<string>(20).fill('x'.repeat(1000)));
    await redis.call('rename', oldName, 'list');
  }
  const alive = new Set([1, 2, 3, 4]);
  const revisions = new Map<number, number>();
  const status = await client.inspect(layout.nodes[0]!.address);
  const onError = vi.fn();
  const startGateway = async (self: number) => {
    const own: Client = await cluster.connect();
    const inspect = vi.spyOn(own, 'inspect').mockImplementation(({ port }) => {
      const node = alive.has(port) ? port : 1;
      const groups = [...revisions].map(([group, revision]) => ({
        group,
        revision,
        caughtUp: true,
        historyLimits: NO_HISTORY,
      }));
      const raw = { groups, reachesQuorum: true, redisPort: node > 1 ? 6379 : undefined };
      return Promise.resolve({ ...status, node, raw });
    });
    const submit = vi.spyOn((own as NetworkClient).context(), 'submit');
    const get = vi.spyOn(own, 'get');
    const nodes = [...alive].map((id) => ({ ...layout.nodes[0]!, id, address: { host: '127.0.0.1', port: id } }));
    const withMembers = { ...(await own.ready()), nodes };
    const node = {
      layout: () => withMembers,
      connect: () => own,
      revisionOf: (group: number) => (hostsReplicas ? revisions.get(group) : undefined),
      historyLimitsOf: () => NO_HISTORY,
      earlierMembers: () => nodes.filter(({ id }) => alive.has(id) && id < self),
    };
    return { self, inspect, submit, get, services: new Services(node, settingsWith({}), onError) };
  };
  const gateways = await Promise.all([2, 3, 4].map(startGateway));
  let nowMs = Math.ceil(performance.now());
  const now = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  onTestFinished(async () => {
    now.mockRestore();
    await cluster.close();
    expect(onError).not.toHaveBeenCalled();
  });
  async function run(seconds: number): Promise<void> {
    for (let second = 0; second < seconds; second += 1) {
      nowMs += 1000;
      const { groups } = await client.inspect(layout.nodes[0]!.address);
      for (const { group, revision = 0 } of groups) revisions.set(group, revision);
      for (const { self, services } of gateways) if (alive.has(self)) await services.tick();
    }
  }
  const callsOf = (spy: 'inspect' | 'submit' | 'get') => gateways.map((gateway) => gateway[spy].mock.calls.length);
  return { client, alive, gateways, run, callsOf, stored: () => client.count(PAGES_AND_OWNERS) };
}

it(
  'sends no request to an idle partition, also with a quota, a large collection and INFO',
  { tags: 'release' },
  async () => {
    const { gateways, run, callsOf } = await setUp({ hasQuota: true });
    await run(35);
    const countKeys = async (): Promise<void> => {
      for (const { services } of gateways) {
        await services.keyCounts.refresh(performance.now(), 10_000);
        expect(services.keyCounts.read()[0]).toBe(1);
      }
    };
    await countKeys();
    expect(callsOf('submit')).not.toContain(0);
    vi.clearAllMocks();
    await run(60);
    await countKeys();
    expect([...callsOf('submit'), ...callsOf('get')]).toEqual([0, 0, 0, 0, 0, 0]);
    expect(callsOf('inspect')).toEqual([2, 4, 4]);
  },
);

it('collects at the first gateway only, and at the next when that one dies', async () => {
  const { client, alive, run, callsOf, stored } = await setUp();
  await run(12);
  expect(callsOf('get')).toEqual([1, 0, 0]);
  await client.delete('list');
  alive.delete(2);
  await run(7);
  expect([await stored(), callsOf('get')]).toEqual([0, [1, 1, 0]]);
});

it.each([
  { hostsReplicas: true, seconds: 10 },
  { hostsReplicas: false, seconds: 30 },
])('frees a deleted list within $seconds s despite a failed read (own replicas: $hostsReplicas)', async (options) => {
  const { client, gateways, run, stored } = await setUp(options);
  await run(30);
  expect(await stored()).toBeGreaterThan(0);
  await client.delete('list');
  gateways[0]?.get.mockRejectedValueOnce(new KvorumError('unavailable', 'the group has no leader'));
  await run(options.seconds);
  expect(await stored()).toBe(0);
});
