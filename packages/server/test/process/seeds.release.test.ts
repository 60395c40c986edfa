/** Servers that are all started with the same --seeds. */
import { rmSync } from 'node:fs';
import { expect, it } from 'vitest';
import { freePort, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { TestClient } from '@kvorum/test-support/servers/test-client';

const SEEDED = { seeds: true, partitions: 2 };

const orders = [
  [0, 1, 2],
  [0, 2, 1],
  [1, 0, 2],
  [2, 0, 1],
  [2, 1, 0],
  [1, 2, 0],
];

it.each(orders)('seeds form one cluster when they are started in the order %i, %i, %i', async (...order) => {
  const cluster = await Cluster.plan(testBench(), 3, SEEDED);
  for (const place of order) await cluster.start(place).address();
  await cluster.healthy();
  const statuses = await cluster.statuses();
  expect(statuses.map(({ node }) => node)).toEqual([1, 2, 3]);
  expect(new Set(statuses.map(({ clusterId }) => clusterId)).size).toBe(1);
});

it('a seed with a different --protocol exits, and a fresh node can take its place', async () => {
  const cluster = await Cluster.plan(testBench(), 3, SEEDED);
  for (const place of [0, 1]) cluster.start(place, { flags: ['--protocol', 'raft'] });
  const other = cluster.start(2, { flags: ['--protocol', 'abd'] });
  expect(await other.exit()).toEqual({ code: 1, signal: null });
  expect(other.output).toContain('this cluster was formed with the protocol raft, not abd; leave --protocol out');
  rmSync(cluster.node(2).directory, { recursive: true });
  cluster.start(2);
  await cluster.healthy();
});

it('the cluster keeps serving when the first seed returns without its data and becomes a spare', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, SEEDED);
  const client = new TestClient(bench, cluster.addresses.slice(1));
  await client.put('kept', 'yes');
  await cluster.node(0).kill();
  rmSync(cluster.node(0).directory, { recursive: true });
  const again = cluster.start(0);
  await again.logged(
    /complete with its 3 nodes; this node waits as a spare; n1 had this address, but its data directory is gone/,
  );
  await until('a spare', WAIT_MS_MAX, async () => (await again.status()).state === 'spare');
  expect((await client.get('kept'))?.value).toBe('yes');
});

it('a member keeps its link to a new node at the address of a lost one', async () => {
  const cluster = await Cluster.form(testBench(), 3, SEEDED);
  await cluster.node(2).kill();
  rmSync(cluster.node(2).directory, { recursive: true });
  await cluster.start(2).logged(/waits as a spare/);
  const client = await cluster.connect();
  // The change cannot finish while the lost node is in the layout.
  void client.cluster.change({ type: 'add', addresses: [cluster.node(2).endpoint] }).catch(() => undefined);
  await cluster.server(0).logged(/the address of n3, rejected this node: it is not n3, but n4/);
  expect(cluster.server(0).output).not.toMatch(/connection to n4 .* was lost/);
});

it('a wiped bootstrap node without --seeds finds its cluster and waits as a spare', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, { partitions: 2 });
  await cluster.server(0).end('SIGKILL');
  rmSync(cluster.node(0).directory, { recursive: true });
  await cluster.start(0).logged(/this node waits as a spare; n\d had this address, but its data directory is gone/);
});

it('seeds log the addresses that they are still waiting for', async () => {
  const cluster = await Cluster.plan(testBench(), 3, SEEDED);
  const second = cluster.start(1);
  const [first, , third] = cluster.endpoints;
  await second.logged(new RegExp(`cannot join through ${first}: connection refused, nothing listens there; retrying`));
  await cluster.start(0).logged(new RegExp(`n2 at .* joined, 2 of 3, waiting for ${third}`));
});

it('a server whose advertised address is not in --seeds exits and suggests --advertise', async () => {
  const bench = testBench();
  const port = await freePort();
  const flags = ['-p', `${port}`, '--data-dir', bench.directory('data'), '--seeds', `localhost:${port}`];
  const stranger = bench.start(...flags);
  expect(await stranger.exit()).toEqual({ code: 1, signal: null });
  expect(stranger.output).toContain(`this node advertises 127.0.0.1:${port}, which is not in --seeds`);
  expect(stranger.output).toContain(
    `localhost:${port} in --seeds is this node, which advertises 127.0.0.1:${port}: start it with --advertise localhost:${port}`,
  );
  const named = bench.start(...flags, '--advertise', 'localhost');
  await until('healthy server', WAIT_MS_MAX, () => named.healthy());
});
