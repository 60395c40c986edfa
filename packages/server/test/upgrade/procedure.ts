/** The steps of docs/operations/upgrades.md, and the load and the calls that must work through them. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import type { Client } from '@kvorum/client';
import { expect } from 'vitest';
import { completeOr } from '@kvorum/test-support/sample';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { Load, loadClient, sharedKeys } from '@kvorum/test-support/servers/load';
import { Release } from '@kvorum/test-support/servers/release';

const { current } = Release;
const PARTITIONS = completeOr(12, 4);
const OPERATIONS_PER_STEP = completeOr(300, 150);
/** A load that saturates the processors slows every restart down. */
const THINK_MS = completeOr(5, 25);

export const seed = (cluster: Cluster) => cluster.node(0).endpoint;
export const admin = (cluster: Cluster, ...args: string[]) => cluster.node(0).kvorum('cluster', ...args);
export const status = async (cluster: Cluster, release = current): Promise<unknown> =>
  JSON.parse((await release.kvorum('cluster', 'status', '--json', '-s', seed(cluster))).output);

export const formats = (cluster: Cluster) =>
  cluster.nodes.map(({ directory }) => Number(readFileSync(path.join(directory, 'FORMAT'), 'utf8')));

export function start(cluster: Cluster, place: number, release: Release, ...flags: string[]) {
  return cluster.start(place, { program: release.server, flags });
}

export async function form(...releases: Release[]) {
  const cluster = await Cluster.plan(testBench(), releases.length, { partitions: PARTITIONS });
  for (const [place, release] of releases.entries()) start(cluster, place, release);
  await cluster.healthy();
  return cluster;
}

export async function restart(cluster: Cluster, place: number, release: Release) {
  await cluster.server(place).end('SIGTERM');
  start(cluster, place, release);
  await cluster.healthy();
}

/** Puts the cluster under load from one client of each of the releases. */
async function startLoad(cluster: Cluster, releases: readonly Release[]) {
  const clients = await Promise.all(releases.map((release) => cluster.connect({}, release)));
  const load = new Load(cluster.bench, clients.map(loadClient), { keyOf: sharedKeys(25), pauseMs: THINK_MS });
  await load.progress(OPERATIONS_PER_STEP);
  return {
    step: async (place: number, release: Release) => {
      await restart(cluster, place, release);
      await load.progress(OPERATIONS_PER_STEP);
    },
    check: async () => {
      await load.check(cluster.client());
      expect((await cluster.statuses()).map(({ badFrames }) => badFrames)).toEqual([0, 0, 0]);
    },
  };
}

/** Starts a watch, a lease and a lock. The returned function checks that they are intact. */
async function coordinate(client: Client) {
  const watch = client.watch({ key: 'watched' });
  const lease = await client.lease({ ttlMs: 30_000 });
  await client.put('leased', 'v', { lease });
  await client.put('expiring', 'v', { ttlMs: 3_600_000 });
  const held = await client.mutex('lock', { ttlMs: 30_000 }).acquire();
  return async () => {
    expect(await client.leases.get(lease.id)).toMatchObject({ keyCount: 1 });
    expect((await client.ttl('expiring'))?.expiresInMs).toBeLessThan(3_600_000);
    await client.atomic().put('{lock}/a', '1').add('{lock}/b', 1).commit();
    await client.put('{lock}/a', '2', { guard: held });
    await client.put('watched', 'v');
    for await (const event of watch) if (event.type === 'put') return expect(event.text).toBe('v');
    expect.unreachable('the watch ended');
  };
}

/** The cluster is empty before and after. */
export async function expectEveryCall(cluster: Cluster, ofClient: Release, ofServers: Release) {
  const client = await cluster.connect({}, ofClient);
  await client.put('a', '1');
  expect(await client.cas('a', { expected: '1' }, '2')).toMatchObject({ applied: true });
  expect(await client.add('b', 5)).toMatchObject({ value: 5n });
  expect(await client.getMany(['a', 'b', 'c'])).toMatchObject([{ text: '2' }, { text: '5' }, undefined]);
  expect(await Readable.from(client.scan()).toArray()).toMatchObject([{ keyText: 'a' }, { keyText: 'b' }]);
  expect(await client.verify()).toMatchObject({ keys: 2, differing: 0 });
  const other = await cluster.connect({ after: client.session.token() }, ofServers);
  expect(await other.get('a', { level: 'session' })).toMatchObject({ text: '2' });

  const backup = await buffer(other.backup());
  for (const key of ['a', 'b']) expect(await client.delete(key)).toMatchObject({ existed: true });
  expect(await client.restore(() => Readable.from([backup]))).toBe(2);
  expect(await client.count()).toBe(2);
  expect((await ofClient.kvorum('client', '-s', seed(cluster), 'status')).output).toContain('3 of 3 up');
  for (const key of ['a', 'b']) await client.delete(key);
}

/** The whole procedure under load, with one rollback. The old clients go on while the cluster gets a single leader. */
export async function expectUpgradeFrom(old: Release) {
  const cluster = await form(old, old, old);
  await expectEveryCall(cluster, current, old);
  const expectCoordination = await coordinate(await cluster.connect({}, old));
  const { step, check } = await startLoad(cluster, [old, old, current, current]);
  await step(0, current);
  await step(1, current);
  await step(0, old);
  await step(2, current);
  const early = await current.kvorum('cluster', 'finalize', '--json', '-s', seed(cluster));
  expect(JSON.parse(early.output)).toMatchObject({ error: { code: 'unsupported-version', outcome: 'not-applied' } });
  await step(0, current);
  expect(await status(cluster, old)).toMatchObject({ upgrade: 'ready' });
  expect(formats(cluster)).toEqual([11, 11, 11]);
  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is now 9\n' });
  expect(formats(cluster)).toEqual([12, 12, 12]);
  expect(await admin(cluster, 'set', 'leaders', 'single', 'n2', '--yes')).toMatchObject({ status: 0 });
  expect(await status(cluster, old)).toMatchObject({ upgrade: 'none' });
  await check();
  await expectCoordination();
  await expectEveryCall(await Cluster.form(testBench(), 3, { partitions: 'default' }), old, current);
}
