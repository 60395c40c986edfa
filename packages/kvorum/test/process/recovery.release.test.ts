/**
 * Runs each procedure of docs/operations/recovery.md on real, secured servers, with the commands of the page's code
 * blocks, and compares the cluster with a model.
 */
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { testBench } from '@kvorum/test-support/servers/bench';
import type { ClusterNode } from '@kvorum/test-support/servers/cluster-node';
import type { Cluster } from '@kvorum/test-support/servers/cluster';
import { flipByte, StateRecord } from '@kvorum/test-support/servers/damage';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST, isPosix } from '@kvorum/test-support/servers/platform';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { commandsByHeading, Procedure } from './support/procedure.ts';
import { entriesOf, Tenants } from './support/tenants.ts';

const PAGE = new URL('../../../../docs/operations/recovery.md', import.meta.url);
const EXAMPLE_TIME = '2030-01-31T09:00:00Z';
const sections = commandsByHeading(readFileSync(PAGE, 'utf8'));
const testedHeadings: string[] = [];

interface Scene {
  readonly page: Procedure;
  readonly cluster: Cluster;
  readonly tenants: Tenants;
  /** The folder of the scheduled backups. */
  readonly backups: string;
}

/** Tests a section on a filled cluster. In the end all its commands must have run, and the model must hold. */
function procedure(
  heading: string,
  result: string,
  follow: (scene: Scene) => Promise<void>,
  formation: string[] = [],
): void {
  testedHeadings.push(heading);
  it.runIf(isPosix)(`"${heading}" ${result}`, async () => {
    const servers = await formRedisCluster(testBench(), 3, { partitions: 4, mode: 'secured', formation });
    const { cluster } = servers;
    const tenants = await Tenants.create(servers);
    const backups = cluster.bench.directory('backups/');
    const page = new Procedure(sections.get(heading) ?? []);
    page.define({ 'db-1:45678': cluster.node(0).endpoint, '/mnt/backups': backups });
    await follow({ page, cluster, tenants, backups });
    expect(page.remaining).toEqual([]);
    await tenants.expectModel();
  });
}

async function lose(...nodes: ClusterNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill()));
  for (const { directory } of nodes) rmSync(directory, { recursive: true });
}

/** Moves the applications to an empty cluster of another size, with its own CA and admin token. */
async function deploy({ page, tenants }: Scene): Promise<Cluster> {
  tenants.servers = await formRedisCluster(testBench(), 1, { partitions: 3, mode: 'secured' });
  page.define({ 'new-1:45678': tenants.servers.cluster.node(0).endpoint });
  return tenants.servers.cluster;
}

/** Runs a command of `kvorum client` that is not on the page. */
function client(cluster: Cluster, ...words: string[]): Promise<string> {
  return outputOf(
    Release.current.kvorum('client', '-s', cluster.node(0).endpoint, ...cluster.security.adminFlags, ...words),
  );
}

/** A time after all earlier writes and before all later ones. */
async function moment(): Promise<string> {
  const momentMs = Date.now() + 100;
  await until('later time', WAIT_MS_MAX, () => Date.now() > momentMs + 100);
  return new Date(momentMs).toISOString();
}

/** Deletes a third of the shop's keys, overwrites a third, and adds some. */
async function makeMistake(tenants: Tenants, database: number) {
  const original = entriesOf(database, 'shop/', 'first');
  const deleted = original.filter((_, index) => index % 3 === 0);
  const overwritten = entriesOf(database, 'shop/', 'wrong').filter((_, index) => index % 3 === 1);
  const added = entriesOf(database, 'shop/added-', 'wrong');
  await tenants.delete(deleted);
  await tenants.write([...overwritten, ...added]);
  const modelUndone = (): void => {
    tenants.modelPresent(original);
    tenants.modelAbsent(added);
  };
  return { deleted, modelUndone };
}

procedure('Before you need it', 'leaves a backup that restores everything', async (scene) => {
  const { page, cluster, backups } = scene;
  const agent = page.start(cluster);
  await until('backup', WAIT_MS_MAX, () => readdirSync(backups).some((name) => name.endsWith('.checked')));
  agent.child.kill('SIGTERM');
  await agent.ended;
  await lose(...cluster.nodes);
  const replacement = await deploy(scene);
  await client(replacement, 'restore', backups);
});

procedure('Undo a recent mistake', "reverts the prefix, and keeps a neighbour's later writes", async (scene) => {
  const { page, cluster, tenants } = scene;
  page.define({ [EXAMPLE_TIME]: await moment() });
  const mistake = await makeMistake(tenants, 0);
  await tenants.write(entriesOf(0, 'billing/', 'later'));

  expect(await page.run(cluster)).toContain('shop/added-');
  await page.run(cluster);
  await tenants.expectModel();
  await page.run(cluster);
  mistake.modelUndone();
});

procedure(
  'Restore some keys',
  'changes only what each step says, from the backup before the mistake',
  async (scene) => {
    const { page, cluster, tenants, backups } = scene;
    await client(cluster, 'backup', backups);
    page.define({ [EXAMPLE_TIME]: await moment() });
    const inDefault = await makeMistake(tenants, 0);
    const inOther = await makeMistake(tenants, 3);
    await tenants.write(entriesOf(0, 'billing/', 'later'));
    await client(cluster, 'backup', backups);

    expect(await page.run(cluster)).toContain('shop/item-0');
    await tenants.expectModel();
    await page.run(cluster);
    tenants.modelPresent(inDefault.deleted);
    await tenants.expectModel();
    await page.run(cluster);
    inDefault.modelUndone();
    await tenants.expectModel();
    await page.run(cluster);
    inOther.modelUndone();
  },
);

procedure('Replace a disk or a machine', 'gives the new node all data and a vote', async (scene) => {
  const { page, cluster, tenants } = scene;
  const { bench, security } = cluster;
  const lost = cluster.node(2);
  await lose(lost);
  await tenants.write(entriesOf(3, 'shop/', 'later'));

  const row = (await page.run(cluster)).split('\n').find((line) => line.includes(lost.endpoint));
  page.define({
    n3: row?.match(/\bn\d+\b/)?.[0] ?? '',
    '0.0.0.0': HOST,
    'db-3': HOST,
    'db-1:45678,db-2:45678,db-3:45678': cluster.endpoints.join(),
    '/var/lib/kvorum/node': lost.directory,
    '/etc/kvorum/security': security.file(HOST),
  });
  const [program, command, ...flags] = page.nextWords();
  expect([program, command]).toEqual(['kvorum', 'server']);
  const replacement = bench.startWith({ security }, ...flags, '-p', `${lost.address.port}`);
  await until('healthy replacement', WAIT_MS_MAX, () => replacement.healthy());
  await page.run(cluster);
  // From here on, each quorum needs the new node.
  await lose(cluster.node(1));
});

procedure('Repair corrupt data', 'gives a node that could not start all data and a vote', async (scene) => {
  const { page, cluster, tenants } = scene;
  const damaged = cluster.node(0);
  await damaged.server.end('SIGTERM');
  await flipByte(path.join(damaged.directory, 'state'), StateRecord.applied);
  expect(await tenants.servers.start(0).exit()).toMatchObject({ code: 1 });

  page.define({
    '/var/lib/kvorum/node': damaged.directory,
    '/var/lib/kvorum/node/damaged-1': path.join(damaged.directory, 'damaged-1'),
  });
  await page.run(cluster);
  const repaired = tenants.servers.start(0);
  await until('healthy node', WAIT_MS_MAX, () => repaired.healthy());
  await page.run(cluster);
  await page.run(cluster);
  await lose(cluster.node(1));
});

procedure('Lost quorum', 'keeps all that the survivor had, and returns to three replicas', async (scene) => {
  const { page, cluster } = scene;
  const survivor = cluster.node(0);
  const { clusterId } = await survivor.server.status();
  await cluster.caughtUp();
  await lose(cluster.node(1), cluster.node(2));

  const hostFolder = ['--security-dir', cluster.security.file(HOST)];
  expect(await page.run(cluster, ...hostFolder)).toContain(clusterId);
  page.define({ CLUSTER_ID: clusterId });
  await page.run(cluster, ...hostFolder);
  for (const host of ['db-4:45678', 'db-5:45678']) page.define({ [host]: (await cluster.spare(survivor)).endpoint });
  await page.run(cluster);
  await page.run(cluster);
  const { groups } = await survivor.server.status();
  expect(groups.map(({ members }) => members.length)).toEqual([3, 3, 3, 3, 3]);
  await client(cluster, 'verify');
});

procedure('Salvage the survivors', 'keeps every acknowledged write, though one directory is stale', async (scene) => {
  const { page, cluster, tenants } = scene;
  const stale = cluster.node(1);
  await stale.kill();
  await makeMistake(tenants, 0);
  await makeMistake(tenants, 3);
  await Promise.all([cluster.node(0).kill(), lose(cluster.node(2))]);

  page.define({
    '/mnt/db-1': stale.directory,
    '/mnt/db-2': cluster.node(0).directory,
    'salvaged.kvorum': cluster.bench.directory('salvaged.kvorum'),
  });
  await page.run(cluster);
  const replacement = await deploy(scene);
  await page.run(replacement);
  await page.run(replacement);
  tenants.shopToken = readFileSync(replacement.bench.directory('shop.token'), 'utf8').trim();
});

procedure(
  'If a partition has no replica left',
  'fills the gap from the backup',
  async (scene) => {
    const { page, cluster, tenants, backups } = scene;
    const { clusterId } = await cluster.server(0).status();
    await client(cluster, 'backup', backups);
    const deleted = entriesOf(3, 'shop/', 'first');
    await tenants.delete(deleted);
    const metadataHost = await cluster.leaderOf(0);
    const [other, lost] = cluster.nodes.filter((node) => node !== metadataHost);
    await Promise.all([metadataHost.kill(), other.kill(), lose(lost)]);

    page.define({
      '/mnt/db-1': metadataHost.directory,
      '/mnt/db-2': other.directory,
      'salvaged.kvorum': cluster.bench.directory('salvaged.kvorum'),
      CLUSTER_ID: clusterId,
    });
    const salvage = await page.start(cluster, '--tokens').ended;
    expect(salvage).toEqual({ status: 3, output: expect.stringMatching(/^MISSING/m) });
    expect(salvage.output).toContain(clusterId);
    const replacement = await deploy(scene);
    await page.run(replacement);
    expect(await page.run(replacement)).toMatch(/OK [1-9]\d* keys created/);
    await page.run(replacement);
    tenants.modelPresent(deleted);
  },
  ['--replication', '1'],
);

procedure('From a file', 'gives a new cluster the state of the backup', async (scene) => {
  const { page, cluster, tenants } = scene;
  const file = cluster.bench.directory('friday.kvorum');
  await client(cluster, 'backup', file);
  const mistake = await makeMistake(tenants, 0);
  await lose(...cluster.nodes);

  page.define({ 'friday.kvorum': file });
  const replacement = await deploy(scene);
  await page.run(replacement);
  await page.run(replacement);
  mistake.modelUndone();
});

procedure('From scheduled backups', "restores the old cluster's latest backup, not the empty one", async (scene) => {
  const { page, cluster, tenants, backups } = scene;
  const { clusterId } = await cluster.server(0).status();
  await client(cluster, 'backup', backups);
  await tenants.write(entriesOf(3, 'shop/', 'later'));
  await client(cluster, 'backup', backups);
  await lose(...cluster.nodes);
  const replacement = await deploy(scene);
  await client(replacement, 'backup', backups);

  expect(await page.start(replacement).ended).toEqual({ status: 1, output: expect.stringContaining(clusterId) });
  page.define({ CLUSTER_ID: clusterId });
  await page.run(replacement);
});

it('has a test for each section of the page that has commands', () => {
  expect(testedHeadings).toEqual([...sections.keys()]);
});
