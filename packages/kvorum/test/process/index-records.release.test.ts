/** The tools of operators on real servers that store registrations, entry lists and marks. */
import { createReadStream, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { Client } from '@kvorum/client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { expect, it } from 'vitest';

/** An entry's key holds these letters as they are. */
const SECRET = 'correcthorsebattery';
const NAMES = Array.from({ length: 20 }, (_, at) => `user${at}`);
const indexes = { email: { unique: true, key: (user: { email: string }) => user.email } };
const usersIn = (client: Client) => client.bucket('users', { indexes });

/** Leaves a list for each of the names, and a mark for `unaware`. */
async function fill(cluster: Cluster): Promise<Client> {
  const client = await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 });
  for (const name of NAMES) await usersIn(client).put(name, { email: SECRET + name });
  await client.bucket('users').put('unaware', { email: 'unaware' });
  return client;
}

async function expectFound(client: Client): Promise<void> {
  const email = usersIn(client).index('email');
  expect(await email.get('unaware')).toMatchObject({ key: 'unaware' });
  expect(await email.get(`${SECRET}user7`)).toMatchObject({ key: 'user7' });
}

it('scrub and inspect find no damage, and a salvage keeps the marks', async () => {
  const bench = testBench();
  const cluster = await Cluster.form(bench, 1, { partitions: 3 });
  const node = cluster.node(0);
  await fill(cluster);
  await node.server.end('SIGTERM');
  const inspected = await Release.current.kvorum('server', 'inspect', node.directory);
  expect(inspected).toMatchObject({ status: 0, output: expect.stringContaining('No corruption found.') });
  node.start();
  await cluster.healthy();
  expect(await node.kvorum('cluster', 'scrub')).toMatchObject({ status: 0 });
  await node.kill();

  const file = bench.directory('salvaged');
  const salvaged = await Release.current.kvorum('server', 'salvage', node.directory, '--output', file);
  expect(salvaged).toMatchObject({ status: 0 });
  const target = await (await Cluster.form(bench, 1, { partitions: 2 })).connect();
  await target.restore(() => createReadStream(file));
  await expectFound(target);
});

it('a purge right after the deletes erases the indexed values from every file', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 4 });
  const node = cluster.node(0);
  const client = await fill(cluster);
  await client.delete(`users#index#uemail,s${SECRET}user0,`);
  await node.server.end('SIGTERM');
  node.start();
  await cluster.healthy();
  const filesWithSecret = () =>
    readdirSync(node.directory, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && readFileSync(path.join(entry.parentPath, entry.name)).includes(SECRET))
      .map(({ name }) => name);

  await usersIn(client).put('user1', { email: 'redacted' });
  await Promise.all(NAMES.filter((name) => name !== 'user1').map((name) => client.delete(`users/${name}`)));
  expect(await client.cluster.purgeHistory()).toMatchObject({ holders: [] });
  await node.server.end('SIGTERM');
  expect(filesWithSecret()).toEqual([]);
});

it('a node that catches up from replica snapshots has the marks and lists, also after a recovery', async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 3 });
  const [first, second, lagging] = cluster.nodes;
  await lagging.kill();
  const client = await fill(cluster);
  // A purge trims the logs, so the node cannot catch up from them.
  await client.cluster.purgeHistory();
  lagging.start();
  await cluster.healthy();
  await cluster.caughtUp();
  expect(await client.verify()).toMatchObject({ differing: 0 });

  await Promise.all([first.kill(), second.kill()]);
  await until('two suspected nodes', WAIT_MS_MAX, async () => {
    return (await lagging.server.status()).nodes?.filter(({ suspected }) => suspected).length === 2;
  });
  const { clusterId } = await lagging.server.status();
  expect(await lagging.kvorum('cluster', 'recover', '--confirm', clusterId)).toMatchObject({ status: 0 });
  await lagging.settledOn([lagging]);
  const survivor = await lagging.connect();
  await survivor.delete('users/user0');
  const countEntries = () => survivor.count({ prefix: `users#index#uemail,s${SECRET}` });
  await until('the sweep', WAIT_MS_MAX, async () => (await countEntries()) === NAMES.length - 1);
  await expectFound(survivor);
  expect(await usersIn(survivor).reindex()).toMatchObject({ deleted: 0 });
});
