/**
 * Replacements, refusals and old clients around an upgrade from the last release.
 */
import { rmSync } from 'node:fs';
import { Readable } from 'node:stream';
import { beforeAll, expect, it } from 'vitest';
import { copyData, fixturePath } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { admin, expectEveryCall, form, formats, restart, seed, start } from './procedure.ts';

const { current } = Release;
let last: Release;

beforeAll(async () => {
  last = await Release.of('0.8');
});

it('replaces a node with either binary before finalize, and rolls the replacement back', async () => {
  const cluster = await form(last, current, current);
  const client = await cluster.connect({}, last);
  await client.put('kept', 'yes');
  for (const [contact, replacement] of [
    [last, current],
    [current, last],
  ] as const) {
    await restart(cluster, 0, contact);
    const { node } = await cluster.server(2).status();
    await cluster.server(2).end('SIGKILL');
    rmSync(cluster.node(2).directory, { recursive: true });
    await start(cluster, 2, replacement, '--replace', `n${node}`).logged(/voting resumed in all groups/);
    await restart(cluster, 2, last);
  }
  expect(await (await cluster.connect({}, current)).verify()).toMatchObject({ keys: 1, differing: 0 });
});

it('finalizes only with every member up, and refuses the binary of 0.8 afterwards', async () => {
  const cluster = await form(last, current, current);
  await restart(cluster, 0, current);
  await cluster.server(2).end('SIGTERM');
  const refused = await admin(cluster, 'finalize');
  expect(refused.output).toMatch(/cannot reach n\d; start every member/);
  expect(formats(cluster)).toEqual([11, 11, 11]);
  const copy = cluster.bench.directory('before-finalize');
  copyData(cluster.node(2).directory, copy);
  await restart(cluster, 2, current);
  const finalized = await last.kvorum('cluster', 'finalize', '-s', seed(cluster));
  expect(finalized).toEqual({ status: 0, output: 'OK the cluster version is now 9\n' });

  await cluster.server(2).end('SIGTERM');
  for (const [dataDir, reason] of [
    [cluster.node(2).directory, /has format 12/],
    [copy, /needs release 0.9 or later, and this node runs release 0.8/],
    [cluster.bench.directory('empty'), /needs release 0.9 or later, and this node runs release 0.8/],
  ] as const) {
    const server = start(cluster, 2, last, '--data-dir', dataDir);
    expect(await server.exit()).toMatchObject({ code: 1 });
    expect(server.output).toMatch(reason);
  }
  // A member that missed the decision learns of it from its peers.
  const late = start(cluster, 2, current, '--data-dir', copy);
  await until('cluster version 9', WAIT_MS_MAX, async () => (await late.status()).clusterVersion === 9);
  await cluster.healthy();
});

it('does not bootstrap a new cluster with the binary of 0.8', async () => {
  const cluster = await Cluster.plan(testBench(), 3);
  start(cluster, 0, current);
  const server = start(cluster, 1, last);
  expect(await server.exit()).toMatchObject({ code: 1 });
  expect(server.output).toContain('install the release of Kvorum that the other nodes run');
});

it('serves the clients of the last release while it has a single leader', async () => {
  const cluster = await form(current, current, current);
  expect(await admin(cluster, 'set', 'leaders', 'single', 'n2', '--yes')).toMatchObject({ status: 0 });
  await expectEveryCall(cluster, last, current);
});

it('a client of 0.8 restores a backup with settings', async () => {
  const cluster = await form(current);
  const restored = last.kvorum('client', '-s', seed(cluster), 'restore', fixturePath('settings.backup'));
  expect(await outputOf(restored)).toContain('2 keys');
  const keys = await Readable.from((await cluster.connect()).keys()).toArray();
  expect(keys).toMatchObject([{ keyText: 'public' }, { keyText: 'secrets/a' }]);
});
