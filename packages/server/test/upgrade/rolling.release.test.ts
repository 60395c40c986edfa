/**
 * The procedure of docs/operations/upgrades.md, on real servers and clients of this checkout and of earlier releases.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import { copyData } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { admin, coordinate, expectEveryCall, form, restart, seed, start, startLoad, status } from './procedure.ts';

const { current } = Release;
let v02: Release;
let v03: Release;
let oldest: Release;

beforeAll(async () => {
  [v03, v02, oldest] = await Promise.all([Release.of('0.3'), Release.of('0.2'), Release.of('0.1')]);
});

const everyRelease = () => [oldest, oldest, v02, v02, v03, current, current];
const formats = (cluster: Cluster) =>
  cluster.nodes.map(({ directory }) => Number(readFileSync(path.join(directory, 'FORMAT'), 'utf8')));
const hasValueFiles = (cluster: Cluster) =>
  cluster.nodes.map(({ directory }) => readdirSync(path.join(directory, 'state')).join().includes('values-'));

it('upgrades node by node under load, with one rollback', async () => {
  const cluster = await form(v02, v02, v02);
  const expectCoordination = await coordinate(await cluster.connect({}, v02));
  const { step, check } = await startLoad(cluster, everyRelease());
  expect(await status(cluster)).toMatchObject({ clusterVersion: 2, upgrade: 'none', releases: { n1: '0.2.0' } });
  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is already 2\n' });

  await step(0, current);
  await step(1, current);
  // The rollback flushes it to a table.
  const large = Buffer.alloc(512 * 1024, 'large');
  await cluster.client().put('large', large);
  await step(0, v02);
  await step(2, current);
  for (const release of [v02, current]) {
    expect(await status(cluster, release)).toMatchObject({ clusterVersion: 2, upgrade: 'in-progress' });
    const early = await release.kvorum('cluster', 'finalize', '--json', '-s', seed(cluster));
    expect(JSON.parse(early.output)).toMatchObject({ error: { code: 'unsupported-version', outcome: 'not-applied' } });
    expect(early.status).toBe(2);
  }
  await step(0, current);
  expect(await status(cluster)).toMatchObject({ clusterVersion: 2, upgrade: 'ready' });
  expect(formats(cluster)).toEqual([5, 5, 5]);
  expect(hasValueFiles(cluster)).toEqual([false, false, false]);

  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is now 8\n' });
  expect(formats(cluster)).toEqual([11, 11, 11]);
  await cluster.client().put('large', large);
  await expect.poll(() => hasValueFiles(cluster), { timeout: WAIT_MS_MAX }).toEqual([true, true, true]);
  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is already 8\n' });
  await step(1, current);
  for (const release of [v02, current])
    expect(await status(cluster, release)).toMatchObject({ clusterVersion: 8, upgrade: 'none' });

  await check();
  await expectCoordination();
  expect(await v02.kvorum('client', '-s', seed(cluster), 'verify')).toMatchObject({ status: 0 });
});

it('upgrades from release 0.3 under load, with one rollback while keys expire', async () => {
  const cluster = await form(v03, v03, v03);
  expect(await status(cluster)).toMatchObject({ clusterVersion: 3, releases: { n1: '0.3.0' } });
  await expectEveryCall(cluster, current, v03);
  const old = await cluster.connect({}, v03);
  const expectCoordination = await coordinate(old);
  const { step, check } = await startLoad(cluster, everyRelease());
  const expire = async (): Promise<void> => {
    await old.put('brief', 'v', { ttlMs: 100 });
    await expect.poll(() => old.get('brief'), { timeout: WAIT_MS_MAX }).toBeUndefined();
  };
  for (const [place, release] of [
    [0, current],
    [1, current],
    [0, v03],
    [2, current],
    [0, current],
  ] as const) {
    await step(place, release);
    await expire();
  }
  expect(formats(cluster)).toEqual([6, 6, 6]);
  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is now 8\n' });
  expect(formats(cluster)).toEqual([11, 11, 11]);
  await expire();
  await check();
  await expectCoordination();
  await cluster.server(2).end('SIGTERM');
  const refused = start(cluster, 2, v03, '--data-dir', cluster.bench.directory('empty'));
  expect(await refused.exit()).toMatchObject({ code: 1 });
  expect(refused.output).toContain("cluster version 8, and this node's binary supports only 3");
});

it('locks on every mix of releases, and labels, lists and breaks locks after finalize', async () => {
  const cluster = await form(v02, v02, v02);
  const [old, client] = [await cluster.connect({}, v02), await cluster.connect({}, current)];
  const oldHeld = await old.mutex('old', { ttlMs: 30_000 }).acquire();
  await client.mutex('early', { label: 'dropped', ttlMs: 30_000 }).acquire();
  for (const place of [0, 1, 2, undefined]) {
    await client.mutex('each').run(() => undefined);
    await expect(client.locks.list()).rejects.toMatchObject({
      code: 'unsupported-version',
      message: expect.stringContaining('listing or breaking locks') as string,
    });
    if (place !== undefined) await restart(cluster, place, current);
  }
  expect(await (await cluster.server(0).http('/v1/locks/old')).json()).toEqual({
    holders: [{ token: oldHeld.token }],
    waiting: 0,
  });

  await client.cluster.finalize();
  await expect.poll(() => client.layout?.clusterVersion, { timeout: 30_000 }).toBe(8);
  await client.mutex('late', { label: 'kept' }).acquire();
  const { locks } = await client.locks.list();
  expect(locks.map(({ nameText, holders }) => [nameText, holders[0]?.label])).toEqual([
    ['early', undefined],
    ['late', 'kept'],
    ['old', undefined],
  ]);
  expect(await client.locks.break('old')).toMatchObject({ lease: oldHeld.lease.id });
  await expect.poll(() => oldHeld.signal.aborted, { timeout: 30_000 }).toBe(true);
  expect((await cluster.statuses()).map(({ badFrames }) => badFrames)).toEqual([0, 0, 0]);
});

it('upgrades directly from the oldest release under load, with one rollback', async () => {
  const cluster = await form(oldest, oldest, oldest);
  await expectEveryCall(cluster, current, oldest);
  const { step, check } = await startLoad(cluster, everyRelease());
  await step(0, current);
  await step(1, current);
  await step(0, oldest);
  await step(2, current);
  await step(0, current);
  expect(formats(cluster)).toEqual([4, 4, 4]);
  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is now 8\n' });
  expect(formats(cluster)).toEqual([11, 11, 11]);
  await check();
});

it('replaces a node with either binary before finalize, and rolls the replacement back', async () => {
  const cluster = await form(v02, current, current);
  const client = await cluster.connect({}, v02);
  await client.put('kept', 'yes');
  for (const [contact, replacement] of [
    [v02, current],
    [current, v02],
  ] as const) {
    await restart(cluster, 0, contact);
    const { node } = await cluster.server(2).status();
    await cluster.server(2).end('SIGKILL');
    rmSync(cluster.node(2).directory, { recursive: true });
    await start(cluster, 2, replacement, '--replace', `n${node}`).logged(/voting resumed in all groups/);
    await restart(cluster, 2, v02);
  }
  expect(await (await cluster.connect({}, current)).verify()).toMatchObject({ keys: 1, differing: 0 });
});

it('finalizes only with every member up, and refuses the binary of 0.2 afterwards', async () => {
  const cluster = await form(v02, current, current);
  await restart(cluster, 0, current);
  await cluster.server(2).end('SIGTERM');
  const refused = await admin(cluster, 'finalize');
  expect(refused.output).toMatch(/cannot reach n\d; start every member/);
  expect(formats(cluster)).toEqual([5, 5, 5]);
  const copy = cluster.bench.directory('before-finalize');
  copyData(cluster.node(2).directory, copy);
  await restart(cluster, 2, current);
  const finalized = await v02.kvorum('cluster', 'finalize', '-s', seed(cluster));
  expect(finalized).toEqual({ status: 0, output: 'OK the cluster version is now 8\n' });

  await cluster.server(2).end('SIGTERM');
  for (const [dataDir, reason] of [
    [cluster.node(2).directory, /has format 11/],
    [copy, /cluster version 8, and this node's binary supports only 2/],
    [cluster.bench.directory('empty'), /cluster version 8, and this node's binary supports only 2/],
  ] as const) {
    const server = start(cluster, 2, v02, '--data-dir', dataDir);
    expect(await server.exit()).toMatchObject({ code: 1 });
    expect(server.output).toMatch(reason);
  }
  // A member that missed the decision learns of it from its peers.
  const late = start(cluster, 2, current, '--data-dir', copy);
  await until('cluster version 8', WAIT_MS_MAX, async () => (await late.status()).clusterVersion === 8);
  await cluster.healthy();
});

it('does not bootstrap a new cluster with the binary of 0.2', async () => {
  const cluster = await Cluster.plan(testBench(), 3);
  start(cluster, 0, current);
  const server = start(cluster, 1, v02);
  expect(await server.exit()).toMatchObject({ code: 1 });
  expect(server.output).toContain('install the release of Kvorum that the other nodes run');
});

it('serves every call of the current client on servers of release 0.2', async () => {
  await expectEveryCall(await form(v02, v02, v02), current, v02);
});

it('serves every call of the older clients on current servers', async () => {
  const cluster = await form(current, current, current);
  for (const release of [oldest, v02, v03]) await expectEveryCall(cluster, release, current);
});
