/**
 * The procedure of docs/operations/upgrades.md, on real servers and clients of the previous release and of this checkout.
 */
import { cpSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { formatAddress } from '@kvorum/common';
import { checkHistory } from '@kvorum/linearizability';
import { beforeAll, expect, it } from 'vitest';
import { testBench } from '../process/support/bench.ts';
import { Cluster } from '../process/support/cluster.ts';
import { until } from '../process/support/deadline.ts';
import { print } from '../process/support/print.ts';
import { loadClient, RecordedLoad } from '../process/support/recorded-load.ts';
import { Release } from '../process/support/release.ts';

const { current } = Release;
let previous: Release;

beforeAll(async () => {
  previous = await Release.build('b16603c');
});

const seed = (cluster: Cluster) => formatAddress(cluster.address(0));
const directory = (cluster: Cluster, place: number) => cluster.bench.directory(`node-${cluster.address(place).port}`);
const formats = (cluster: Cluster) =>
  cluster.servers.map((_, place) => Number(readFileSync(path.join(directory(cluster, place), 'FORMAT'), 'utf8')));
const admin = (cluster: Cluster, ...args: string[]) => current.kvorum('cluster', ...args, '-s', seed(cluster));
const status = async (cluster: Cluster): Promise<unknown> =>
  JSON.parse((await admin(cluster, 'status', '--json')).output);

function start(cluster: Cluster, place: number, release: Release, ...flags: string[]) {
  return (cluster.servers[place] = cluster.bench.startScript(
    release.server,
    ...(cluster.commands[place] ?? []),
    ...flags,
  ));
}

async function form(...releases: Release[]) {
  const cluster = await Cluster.plan(testBench(), releases.length);
  for (const [place, release] of releases.entries()) start(cluster, place, release);
  await cluster.healthy();
  return cluster;
}

async function restart(cluster: Cluster, place: number, release: Release) {
  await cluster.server(place).end('SIGTERM');
  start(cluster, place, release);
  await cluster.healthy();
}

async function connect(cluster: Cluster, release: Release, after?: string) {
  const client = await release.library.connect({ servers: cluster.addresses.map(formatAddress), after });
  cluster.bench.atEnd(() => client.close());
  return client;
}

it('upgrades node by node under load, with one rollback', async () => {
  const cluster = await form(previous, previous, previous);
  const clients = [previous, previous, previous, previous, previous, previous, current, current];
  const connected = await Promise.all(clients.map((release) => connect(cluster, release)));
  const load = new RecordedLoad(connected.map(loadClient), { keys: 25, pauseMs: 1 });
  cluster.bench.atEnd(() => load.stop());
  const step = async (place: number, release: Release) => {
    await restart(cluster, place, release);
    await load.progress(2000, 60_000);
  };
  await load.progress(1000);
  expect(await status(cluster)).toMatchObject({ clusterVersion: 1, upgrade: 'none', releases: { n1: '0.1.0' } });

  await step(0, current);
  await step(1, current);
  await step(0, previous);
  await step(2, current);
  expect(await status(cluster)).toMatchObject({ clusterVersion: 1, upgrade: 'in-progress' });
  const early = await admin(cluster, 'finalize', '--json');
  expect(JSON.parse(early.output)).toMatchObject({ error: { code: 'unsupported-version', outcome: 'not-applied' } });
  expect(early.status).toBe(2);
  await step(0, current);
  expect(await status(cluster)).toMatchObject({ clusterVersion: 1, upgrade: 'ready' });
  expect(formats(cluster)).toEqual([4, 4, 4]);

  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is now 2\n' });
  expect(formats(cluster)).toEqual([5, 5, 5]);
  expect(await admin(cluster, 'finalize')).toEqual({ status: 0, output: 'OK the cluster version is already 2\n' });
  await step(1, current);
  expect(await status(cluster)).toMatchObject({ clusterVersion: 2, upgrade: 'none' });

  await load.stop();
  print(
    `${load.calls.length} operations, ${load.unanswered} failed, the longest took ${Math.round(load.longestMs)} ms`,
  );
  expect(load.unanswered).toBe(0);
  expect(checkHistory(load.calls).verdict).toBe('linearizable');
  expect((await cluster.statuses()).map(({ badFrames }) => badFrames)).toEqual([0, 0, 0]);
  expect(await previous.kvorum('client', '-s', seed(cluster), 'verify')).toMatchObject({ status: 0 });
});

it('replaces a node with either binary before finalize, and rolls the replacement back', async () => {
  const cluster = await form(previous, current, current);
  const client = await connect(cluster, previous);
  await client.put('kept', 'yes');
  for (const [contact, replacement] of [
    [previous, current],
    [current, previous],
  ] as const) {
    await restart(cluster, 0, contact);
    const { node } = await cluster.server(2).status();
    await cluster.server(2).end('SIGKILL');
    rmSync(directory(cluster, 2), { recursive: true });
    const recovered = replacement === previous ? /votes in all of its groups/ : /voting resumed in all groups/;
    await start(cluster, 2, replacement, '--replace', `n${node}`).logged(recovered, 60_000);
    await restart(cluster, 2, previous);
  }
  expect(await (await connect(cluster, current)).verify()).toMatchObject({ keys: 1, differing: 0 });
});

it('finalizes only with every member up, and refuses the previous binary afterwards', async () => {
  const cluster = await form(previous, current, current);
  await restart(cluster, 0, current);
  await cluster.server(2).end('SIGTERM');
  const refused = await admin(cluster, 'finalize', '--timeout', '1500');
  expect(refused.output).toMatch(/cannot reach n\d; start every member/);
  expect(formats(cluster)).toEqual([4, 4, 4]);
  const copy = cluster.bench.directory('before-finalize');
  cpSync(directory(cluster, 2), copy, { recursive: true });
  await restart(cluster, 2, current);
  expect(await admin(cluster, 'finalize')).toMatchObject({ status: 0 });

  await cluster.server(2).end('SIGTERM');
  for (const [dataDir, reason] of [
    [directory(cluster, 2), /has format 5/],
    [copy, /cluster version 2, and this node's binary supports only 1/],
    [cluster.bench.directory('empty'), /cluster version 2, and this node's binary supports only 1/],
  ] as const) {
    const server = start(cluster, 2, previous, '--data-dir', dataDir);
    expect(await server.exit()).toMatchObject({ code: 1 });
    expect(server.output).toMatch(reason);
  }
  // A member that missed the decision learns of it from its peers.
  const late = start(cluster, 2, current, '--data-dir', copy);
  await until('cluster version 2', 15_000, async () => (await late.status()).clusterVersion === 2);
  await cluster.healthy();
});

it('does not bootstrap a new cluster with the previous binary', async () => {
  const cluster = await Cluster.plan(testBench(), 3);
  start(cluster, 0, current);
  const server = start(cluster, 1, previous);
  expect(await server.exit()).toMatchObject({ code: 1 });
  expect(server.output).toContain('install the release of Kvorum that the other nodes run');
});

it.each(['new client, old servers', 'old client, new servers'])('serves every call: %s', async (name) => {
  const [ofClient, ofServers] = name.startsWith('new') ? [current, previous] : [previous, current];
  const cluster = await form(ofServers, ofServers, ofServers);
  const client = await connect(cluster, ofClient);
  await client.put('a', '1');
  expect(await client.cas('a', { expected: '1' }, '2')).toMatchObject({ applied: true });
  expect(await client.add('b', 5)).toMatchObject({ value: 5n });
  expect(await client.getMany(['a', 'b', 'c'])).toMatchObject([{ text: '2' }, { text: '5' }, undefined]);
  expect(await Readable.from(client.scan()).toArray()).toMatchObject([{ keyText: 'a' }, { keyText: 'b' }]);
  expect(await client.verify()).toMatchObject({ keys: 2, differing: 0 });
  const other = await connect(cluster, ofServers, client.session.token());
  expect(await other.get('a', { level: 'session' })).toMatchObject({ text: '2' });

  const backup = await buffer(other.backup());
  for (const key of ['a', 'b']) expect(await client.delete(key)).toMatchObject({ existed: true });
  expect(await client.restore(() => Readable.from([backup]))).toBe(2);
  expect(await client.count()).toBe(2);
  expect((await ofClient.kvorum('client', '-s', seed(cluster), 'status')).output).toContain('3 of 3 up');
});
