/** Damage in a cold file of a real cluster, as an operator sees it. */
import { closeSync, openSync, readdirSync, statSync, writeSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import type { ClusterNode } from '@kvorum/test-support/servers/cluster-node';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { setAsideFolders } from '../../src/adapters/storage/set-aside.ts';

const KEYS = Array.from({ length: 200 }, (_, n) => `key-${n}`);
const valueOf = (key: string): string => key.padEnd(60_000, '.');

const bench = sharedBench();
let template: Cluster;

beforeAll(async () => {
  template = await Cluster.form(bench, 3, { partitions: 3 });
  const client = template.client();
  for (const key of KEYS) await client.put(key, valueOf(key));
  // A start reads each group's latest changes. Small ones keep those out of the value file, which the tests damage.
  await Promise.all(KEYS.slice(0, 20).map((key) => client.put(`after-${key}`, '')));
  await template.caughtUp();
  client.core.close();
  await template.endAll('SIGTERM');
}, 2 * WAIT_MS_MAX);

async function started(flags: string[] = []): Promise<Cluster> {
  const cluster = template.copyTo(testBench());
  cluster.startAll({ flags });
  await cluster.healthy();
  return cluster;
}

/** Zeroes bytes at several places of the first value file, and returns the file. */
function damage({ directory }: ClusterNode): string {
  const state = path.join(directory, 'state');
  const file = path.join(state, readdirSync(state).find((name) => name.startsWith('values-')) as string);
  const descriptor = openSync(file, 'r+');
  const { size } = statSync(file);
  for (let at = 30_000; at + 16 < size; at += 500_000) writeSync(descriptor, Buffer.alloc(16), 0, 16, at);
  closeSync(descriptor);
  return file;
}

async function expectRebuilt(cluster: Cluster, node: ClusterNode): Promise<void> {
  await node.server.logged(/voting resumed in all groups/);
  await until('the old files to go', WAIT_MS_MAX, () => setAsideFolders(node.directory).length === 0);
  expect(await node.kvorum('cluster', 'scrub')).toMatchObject({ status: 0 });
  expect(await Release.current.kvorum('client', '-s', node.endpoint, 'verify')).toMatchObject({ status: 0 });
  const client = cluster.client();
  for (const key of KEYS) expect((await client.get(key))?.value).toBe(valueOf(key));
}

it('a scheduled scrub finds damage, and the node rebuilds without an operator', async () => {
  const cluster = await started(['--scrub-interval', '1s']);
  damage(cluster.node(2));
  await expectRebuilt(cluster, cluster.node(2));
});

it('with damage on two nodes, all tools name it, and repairing one lets the other rebuild', async () => {
  const cluster = await started();
  const [sound, first, second] = [0, 1, 2].map((place) => cluster.node(place));
  const files = [damage(first), damage(second)];
  expect(await sound.kvorum('cluster', 'scrub', 'n9')).toMatchObject({ status: 1 });
  expect(await sound.kvorum('cluster', 'scrub', sound.endpoint)).toMatchObject({ status: 0 });
  expect(await sound.kvorum('cluster', 'scrub', first.endpoint)).toMatchObject({
    status: 3,
    output: expect.stringContaining(files[0]),
  });
  await first.server.logged(/is not clean either/);
  const { output } = await sound.kvorum('cluster', 'status');
  for (const file of files) expect(output.split(file)).toHaveLength(2);
  expect(await (await first.server.http('/metrics')).text()).toContain('kvorum_disk_damaged 1');
  expect(await sound.kvorum('cluster', 'can-stop', sound.endpoint)).toMatchObject({
    status: 3,
    output: expect.stringContaining('has a damaged file'),
  });
  await first.server.end('SIGTERM');
  expect(await sound.kvorum('cluster', 'scrub', first.endpoint)).toMatchObject({ status: 2 });
  expect(await Release.current.kvorum('server', 'repair', first.directory)).toMatchObject({ status: 0 });
  first.start();
  await expectRebuilt(cluster, second);
});

it('a node that reads corrupt data exits, and rebuilds after its restart', async () => {
  const cluster = await started();
  const node = await cluster.leaderOf(1);
  damage(node);
  const client = cluster.client();
  await until('a read of the damage', WAIT_MS_MAX, async () => {
    for (const key of KEYS) await client.get(key);
    return !node.server.alive;
  });
  expect(await node.server.exit()).toEqual({ code: 1, signal: null });
  node.start();
  await expectRebuilt(cluster, node);
});

it('a node that finds corrupt data during a write exits once, and rebuilds after its restart', async () => {
  const cluster = await started();
  const node = cluster.node(2);
  damage(node);
  const client = await cluster.connect();
  for (const key of KEYS) await client.put(key, valueOf(key));
  expect(await node.server.exit()).toEqual({ code: 1, signal: null });
  node.start();
  await expectRebuilt(cluster, node);
});
