/** Real servers raise the killed clusters of the releases before 0.7. Every node has a new address. */
import { readdirSync, readFileSync, renameSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { extract } from '@kvorum/test-support/fixture';
import { inTurn, sampleOf } from '@kvorum/test-support/sample';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { expectSmallKeys } from './support/release-fixtures.ts';

const COMMITS = ['b16603c', 'bef07cfe', '6a8b7657', '3d80a38d', '61d75fd2', 'b1ecd312'];

async function stoppedCluster(commit: string): Promise<Cluster> {
  const bench = testBench();
  extract(`${commit}-killed`, bench.directory('.'));
  const names = readdirSync(bench.directory('.')).filter((name) => /^d\d+$/.test(name));
  const cluster = await Cluster.plan(bench, names.length, { seeds: true });
  for (const [place, name] of names.sort().entries()) renameSync(bench.directory(name), cluster.node(place).directory);
  return cluster;
}

const formatOf = (cluster: Cluster, place: number): string =>
  readFileSync(path.join(cluster.node(place).directory, 'FORMAT'), 'utf8');

/** The client connects at once, so its calls wait for the raise. */
async function expectWhole(cluster: Cluster): Promise<void> {
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX });
  await expectSmallKeys({ client });
  expect(client.layout?.clusterVersion).toBe(8);
}

describe.each(sampleOf(COMMITS, COMMITS.length))('the data of %s', (commit) => {
  const places = commit === 'bef07cfe' ? [0, 1, 2, 3] : [0, 1, 2];

  it.each(inTurn(places, places.length))('opens without the directory number %i', async (missing) => {
    const cluster = await stoppedCluster(commit);
    const present = places.filter((place) => place !== missing);
    await Promise.all(present.map((place) => cluster.start(place).address()));
    await expectWhole(cluster);
  });

  it('waits with one directory, and opens after a kill during the raise', async () => {
    const cluster = await stoppedCluster(commit);
    const format = formatOf(cluster, 0);
    await cluster.start(0).logged(/this node of release 0.9 waits/);
    const health = await cluster.server(0).http('/healthz');
    expect([health.status, await health.text()]).toEqual([503, expect.stringContaining('finalize first')]);
    await cluster.node(0).kill();
    expect(formatOf(cluster, 0)).toBe(format);

    cluster.startAll();
    await Promise.any(cluster.servers.map((server) => server.logged(/^raising the cluster version/)));
    await cluster.endAll('SIGKILL');
    await Promise.all(places.map((place) => cluster.start(place).address()));
    await expectWhole(cluster);
  });
});
