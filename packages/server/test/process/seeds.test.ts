/** Servers that are all started with the same --seeds. */
import { rmSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Address } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import type { Bench } from './support/bench.ts';
import { freePort, testBench } from './support/bench.ts';
import { Cluster } from './support/cluster.ts';
import { until } from './support/deadline.ts';
import type { ServerProcess } from './support/server-process.ts';
import { TestClient } from './support/test-client.ts';

const FORM_MS_MAX = 15_000;

interface Seeds {
  readonly addresses: readonly Address[];
  readonly start: (place: number, ...more: readonly string[]) => ServerProcess;
}

async function plan(bench: Bench): Promise<Seeds> {
  const addresses: Address[] = [];
  while (addresses.length < 3) addresses.push({ host: '127.0.0.1', port: await freePort() });
  const flags = ['--partitions', '2', '--seeds', addresses.map(formatAddress).join(',')];
  return {
    addresses,
    start: (place, ...more) => {
      const port = `${addresses[place]?.port}`;
      return bench.start('-p', port, '--data-dir', bench.directory(port), ...flags, ...more);
    },
  };
}

async function healthy(servers: readonly ServerProcess[]): Promise<void> {
  const all = async (): Promise<boolean> =>
    (await Promise.all(servers.map((server) => server.healthy()))).every(Boolean);
  await until('healthy cluster', FORM_MS_MAX, all);
}

it.each([
  [0, 1, 2],
  [0, 2, 1],
  [1, 0, 2],
  [1, 2, 0],
  [2, 0, 1],
  [2, 1, 0],
])('form a cluster when they are started in the order %i, %i, %i', async (...order) => {
  const { start } = await plan(testBench());
  const servers: ServerProcess[] = [];
  for (const place of order) {
    const server = start(place);
    servers.push(server);
    await server.address();
  }
  await healthy(servers);
  const statuses = await Promise.all(servers.map((server) => server.status()));
  expect(statuses.map(({ node }) => node)).toEqual(order.map((place) => place + 1));
  expect(new Set(statuses.map(({ clusterId }) => clusterId)).size).toBe(1);
});

it('run one protocol: who was started with another one ends before it counts, and another node takes its place', async () => {
  const bench = testBench();
  const { addresses, start } = await plan(bench);
  const first = start(0, '--protocol', 'raft');
  const second = start(1, '--protocol', 'raft');
  const other = start(2, '--protocol', 'abd');
  expect(await other.exit()).toEqual({ code: 1, signal: null });
  expect(other.output).toContain('this cluster was formed with the protocol raft, not abd; leave --protocol out');
  rmSync(bench.directory(`${addresses[2]?.port}`), { recursive: true });
  await healthy([first, second, start(2)]);
});

it('serve on when the first one comes back without its data, as a spare', async () => {
  const bench = testBench();
  const { addresses, start } = await plan(bench);
  const servers = [0, 1, 2].map((place) => start(place));
  await healthy(servers);
  const client = new TestClient(bench, addresses.slice(1));
  await client.put('kept', 'yes');
  await servers[0]?.end('SIGKILL');
  rmSync(bench.directory(`${addresses[0]?.port}`), { recursive: true });
  const again = start(0);
  await again.logged(
    /complete with its 3 nodes; this node waits as a spare; n1 had this address, but its data directory is gone/,
  );
  await until('a spare', FORM_MS_MAX, async () => (await again.status()).state === 'spare');
  expect((await client.get('kept'))?.value).toBe('yes');
});

it('a bootstrap server without them finds its cluster, too, once a member has called it', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 3, ['--partitions', '2']);
  await cluster.server(0).end('SIGKILL');
  rmSync(bench.directory(`node-${cluster.address(0).port}`), { recursive: true });
  await cluster.start(0).logged(/this node waits as a spare; n\d had this address, but its data directory is gone/);
});

it('say whom they wait for', async () => {
  const { addresses, start } = await plan(testBench());
  const second = start(1);
  const [first, , third] = addresses.map(formatAddress);
  await second.logged(new RegExp(`cannot join through ${first}: connection refused, nothing listens there; retrying`));
  await start(0).logged(new RegExp(`n2 at .* joined, 2 of 3, waiting for ${third}`));
});

it('end with the missing flag when they cannot find themselves in the list', async () => {
  const bench = testBench();
  const port = await freePort();
  const flags = ['-p', `${port}`, '--data-dir', bench.directory('data'), '--seeds', `localhost:${port}`];
  const stranger = bench.start(...flags);
  expect(await stranger.exit()).toEqual({ code: 1, signal: null });
  expect(stranger.output).toContain(`this node advertises 127.0.0.1:${port}, which is not in --seeds`);
  expect(stranger.output).toContain(
    `localhost:${port} in --seeds is this node, which advertises 127.0.0.1:${port}: start it with --advertise localhost:${port}`,
  );
  await healthy([bench.start(...flags, '--advertise', 'localhost')]);
});
