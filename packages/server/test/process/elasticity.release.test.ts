/**
 * Real servers grow, shrink, heal and recover, driven by `kvorum cluster` or by nobody.
 */
import { readdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { writeBulk } from '@kvorum/test-support/servers/bulk';
import type { ClusterNode } from '@kvorum/test-support/servers/cluster-node';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { smallDisk } from '@kvorum/test-support/servers/disks';
import { growAndShrink } from '@kvorum/test-support/servers/grow-and-shrink';
import { Load, loadClient } from '@kvorum/test-support/servers/load';
import { Release } from '@kvorum/test-support/servers/release';

const THREE_PARTITIONS = { partitions: 3 };
const MIB = 2 ** 20;
const SECRET = 'a value that only members may keep';

it('goes from 1 to 3 to 6 to 3 nodes under load, with kills during moves, and keeps no founder', async () => {
  const cluster = await Cluster.form(testBench(), 1, THREE_PARTITIONS);
  const founder = cluster.node(0);
  const spares = await Promise.all([cluster.spare(founder), cluster.spare(founder)]);
  await spares[0].server.logged(new RegExp(`kvorum cluster add ${spares[0].endpoint} -s ${founder.endpoint}`));
  await growAndShrink(cluster, founder, spares, [await founder.connect(), await founder.connect()]);
}, 300_000);

it('survives the loss of two of three nodes with a spare, and gives a removed node no vote', async () => {
  const cluster = await Cluster.form(testBench(), 3, { ...THREE_PARTITIONS, flags: ['--dead-after', '2s'] });
  const [first, second, third] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const spare = await cluster.spare(first);
  const client = await first.connect();
  const expectBulk = await writeBulk(client, 1);
  const load = Load.withCounters(cluster.bench, [client]);
  await load.progressOfEach();

  await first.kill();
  const healed = await third.settledOn([second, third, spare]);
  expect(healed.groups.map(({ members }) => members.length)).toEqual(healed.groups.map(() => 3));
  await second.kill();
  await load.progressOfEach();
  await load.check(loadClient(client));

  // The removed node and the one member left would be two of three, if the removed node voted.
  await third.kill();
  first.start();
  await first.server.address();
  await expect(client.put('without', 'a quorum', { timeoutMs: 1000 })).rejects.toThrow();

  third.start();
  // The first node is a spare now, and replaces the second one under a new id.
  expect((await third.settledOn([first, third, spare])).nodes.map(({ id }) => id)).not.toContain(1);
  await expectBulk(client);
});

it('erases the values from the files of a drained node, and shows it as removed', async () => {
  const cluster = await Cluster.form(testBench(), 1, THREE_PARTITIONS);
  const founder = cluster.node(0);
  const spare = await cluster.spare(founder);
  const client = await founder.connect();
  await client.put('key', SECRET);
  await founder.change('add', spare.endpoint);
  await founder.change('drain', 'n1');
  await founder.server.logged(/the replicas of this node are erased/);
  expect(filesWith(founder.directory, SECRET)).toEqual([]);
  expect(filesWith(spare.directory, SECRET)).not.toEqual([]);
  expect(await (await fetch(`http://${founder.endpoint}/readyz`)).text()).toMatch(/has been removed/);
  await until('the removed node in the status', WAIT_MS_MAX, async () =>
    new RegExp(`${founder.endpoint} .* removed`).test((await spare.kvorum('cluster', 'status')).output),
  );
  await founder.kill();
  founder.start();
  await founder.server.address();
  await spare.change('add', founder.endpoint);
  expect(await client.get('key')).toMatchObject({ text: SECRET });
});

it('recovers from a lost majority, and gives the lost nodes no vote when they return together', async () => {
  const cluster = await Cluster.form(testBench(), 3, THREE_PARTITIONS);
  const [first, second, survivor] = [cluster.node(0), cluster.node(1), cluster.node(2)];
  const client = await survivor.connect();
  const expectBulk = await writeBulk(client, 1);
  const before = await client.put('key', SECRET);
  // This waits until every replica has applied the writes.
  expect(await client.verify()).toMatchObject({ differing: 0 });
  const { clusterId } = await survivor.layout();
  const recover = () => survivor.kvorum('cluster', 'recover', '--confirm', clusterId);

  await first.kill();
  const refused = await recover();
  expect(refused.output).toMatch(/majority|quorum/);
  expect(refused.status).toBe(1);

  await second.kill();
  await until('two suspected nodes', WAIT_MS_MAX, async () => {
    return (await survivor.server.status()).nodes?.filter(({ suspected }) => suspected).length === 2;
  });
  const unconfirmed = await survivor.kvorum('cluster', 'recover', '--yes');
  expect(unconfirmed.output).toMatch(/MAY BE LOST[^]*transactions across partitions may be torn[^]*not confirmed/);
  expect(unconfirmed.status).toBe(1);
  expect((await survivor.layout()).nodes).toHaveLength(3);
  const recovered = await recover();
  expect(recovered.status, recovered.output).toBe(0);
  await survivor.settledOn([survivor]);
  const reader = await survivor.connect();
  await expectBulk(reader);
  // No version that the lost nodes may have issued is issued again.
  expect((await reader.put('key', 'after')).version).toBeGreaterThan(before.version + 2 ** 30);

  for (const lost of [first, second]) lost.start();
  for (const lost of [first, second]) {
    await lost.settledOn([survivor]);
    await expectNoVote(lost);
    await lost.server.logged(/the replicas of this node are erased/);
    expect(new Set(filesWith(lost.directory, SECRET).map((file) => file.split(path.sep)[0]))).toEqual(
      new Set(['removed-1']),
    );
    const inspected = await Release.current.kvorum('server', 'inspect', path.join(lost.directory, 'removed-1'));
    expect(inspected.status, inspected.output).toBe(0);
  }
  expect(await (await first.connect()).get('key')).toMatchObject({ text: 'after' });
});

it('rolls an add back when the disk of the target fills up, and repeats it once there is space', async ({ skip }) => {
  const bench = testBench();
  const disk = smallDisk(bench, 'small-disk', 96);
  if (disk === undefined) return skip('only root may mount a small disk');
  const cluster = await Cluster.form(bench, 3, THREE_PARTITIONS);
  const founders = [...cluster.nodes];
  const contact = cluster.node(0);
  const spare = await cluster.spare(contact, { flags: ['--data-dir', path.join(disk, 'data')] });
  const client = await contact.connect();
  const expectBulk = await writeBulk(client, 9);
  const load = Load.withCounters(cluster.bench, [client]);
  const filler = path.join(disk, 'filler');
  const { bavail, bsize } = statfsSync(disk);
  writeFileSync(filler, Buffer.alloc(bavail * bsize - MIB));
  // The node takes up to 2 s to notice. One replica fits into its reserve, and a move that completes meanwhile would
  // keep it a member.
  await spare.server.logged(/low disk space in/);

  const failed = await contact.kvorum('cluster', 'add', spare.endpoint, '--yes');
  expect(failed.output).toMatch(/disk/);
  expect(failed.status).toBe(3);
  expect((await contact.settledOn(founders)).failure).toMatch(/disk/);
  await load.progressOfEach();

  rmSync(filler);
  await spare.server.logged(/enough disk space in .* again/);
  await contact.change('add', spare.endpoint);
  await contact.settledOn([...founders, spare]);
  await load.check(loadClient(client));
  await expectBulk(client);
  expect(await client.verify()).toMatchObject({ differing: 0 });
});

/** Relative paths. */
function filesWith(directory: string, text: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => {
    try {
      return readFileSync(path.join(directory, name)).includes(text);
    } catch {
      // It is a directory, or the server has removed it meanwhile.
      return false;
    }
  });
}

async function expectNoVote({ server }: ClusterNode): Promise<void> {
  const { groups } = await server.status();
  expect(groups.filter(({ voting, leading }) => voting !== false || leading)).toEqual([]);
}
