/**
 * Copies of data directories, and nodes that move.
 */
import { rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { copyData } from '@kvorum/test-support/fixture';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster, expectServing } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import type { ServerProcess } from '@kvorum/test-support/servers/server-process';
import { TestClient } from '@kvorum/test-support/servers/test-client';

/** As a snapshot of the volume would take it. Leaves the original paused. */
function pauseAndCopy(cluster: Cluster, place: number): string {
  const copy = cluster.bench.directory(`copy-${place}`);
  cluster.server(place).signal('SIGSTOP');
  copyData(cluster.node(place).directory, copy);
  rmSync(path.join(copy, 'LOCK'));
  return copy;
}

async function expectDuplicate(server: ServerProcess, evidence: RegExp): Promise<void> {
  expect(await server.exit()).toMatchObject({ code: 1 });
  expect(server.output).toMatch(/another process is node n\d of this cluster/);
  expect(server.output).toMatch(evidence);
}

async function expectUndisturbed(cluster: Cluster): Promise<void> {
  await expectServing(cluster, cluster.client());
  expect((await cluster.statuses()).map(({ epoch }) => epoch)).toEqual(cluster.servers.map(() => 1));
}

it.each([1, 3])('refuses the copies of all %i nodes while the originals run', async (size) => {
  const cluster = await Cluster.form(testBench(), size);
  const copies = cluster.servers.map((_, place) => pauseAndCopy(cluster, place));
  for (const server of cluster.servers) server.signal('SIGCONT');
  const servers = copies.map((copy) => cluster.bench.start('-p', '0', '--data-dir', copy));
  for (const server of servers) await expectDuplicate(server, /\(n\d at \S+ still answers\)/);
  await expectUndisturbed(cluster);
});

it('refuses a copy that advertises the address of its original', async () => {
  const cluster = await Cluster.form(testBench(), 3);
  const copy = pauseAndCopy(cluster, 2);
  cluster.server(2).signal('SIGCONT');
  await cluster.healthy();
  const server = cluster.bench.start('-p', '0', '--data-dir', copy, '--advertise', cluster.node(2).endpoint);
  await expectDuplicate(server, /n\d reports that n\d at \S+ still answers/);
  await expectUndisturbed(cluster);
});

it('fences the earlier process after a move, even while its successor is down', async () => {
  const cluster = await Cluster.form(testBench(), 3);
  const moved = cluster.bench.start('-p', '0', '--data-dir', pauseAndCopy(cluster, 2));
  const hasEpoch = async (epoch: number): Promise<boolean> => (await cluster.server(0).status()).epoch === epoch;
  await until('the move', WAIT_MS_MAX, async () => (await hasEpoch(2)) && (await moved.healthy()));
  await moved.end('SIGKILL');
  cluster.server(2).signal('SIGCONT');
  await expectDuplicate(cluster.server(2), /it was superseded by n\d/);
  // An operator may still move it back.
  cluster.start(2);
  await until('the move back', WAIT_MS_MAX, () => hasEpoch(3));
  await expectServing(cluster, cluster.client());
});

it('serves at a new address when it was killed before its first election', async () => {
  const bench = testBench();
  const flags = ['--data-dir', bench.directory('node'), '--cluster-size', '1'];
  const first = bench.start('-p', `${await freePort()}`, ...flags, '--heartbeat-round', '2000');
  await first.logged(/is formed/);
  await first.end('SIGKILL');
  const second = bench.start('-p', '0', ...flags);
  const client = new TestClient(bench, [await second.address()]);
  await client.put('a', '1');
  expect(client.core.layout?.nodes.map(({ address }) => address)).toEqual([await second.address()]);
});

it('does not count a copy made before bootstrap as a node', async () => {
  const cluster = await Cluster.plan(testBench(), 3);
  cluster.start(0);
  cluster.start(1);
  await cluster.server(0).logged(/2 of 3/);
  const copy = pauseAndCopy(cluster, 1);
  cluster.server(1).signal('SIGCONT');
  const server = cluster.bench.start('-p', '0', '--data-dir', copy, '-s', cluster.node(0).endpoint);
  const outputs = (): string => server.output + cluster.server(1).output;
  await until('a refusal', WAIT_MS_MAX, () => outputs().includes('has the same data directory, or a copy of it'));
  expect(cluster.server(0).output).not.toContain('3 of 3');
  await server.end('SIGKILL');
  cluster.start(2);
  await cluster.healthy();
});
