/**
 * Clusters that an earlier release founded grow and shrink during and after their upgrade, and older clients follow
 * them.
 */
import { beforeAll, expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { growAndShrink } from '@kvorum/test-support/servers/grow-and-shrink';
import { Release } from '@kvorum/test-support/servers/release';

let v02: Release;
let oldest: Release;

beforeAll(async () => {
  [v02, oldest] = await Promise.all([Release.of('0.2'), Release.of('0.1')]);
});

it('refuses to grow before finalize, then goes from 1 to 3 to 6 to 3 nodes with clients of every release', async () => {
  const cluster = await Cluster.plan(testBench(), 1, { partitions: 3 });
  const founder = cluster.node(0);
  founder.start({ program: oldest.server });
  await cluster.healthy();
  const oldClient = await founder.connect(oldest);
  const { version } = await oldClient.put('before', 'the upgrade');
  await cluster.restart(0);

  const spares = await Promise.all([cluster.spare(founder), cluster.spare(founder)]);
  const before = await founder.layout();
  const refused = await founder.kvorum('cluster', 'add', spares[0].endpoint, '--yes');
  expect(refused.output).toContain('kvorum cluster finalize');
  expect(refused.status).toBe(2);
  expect(await founder.layout()).toEqual(before);

  expect(await founder.kvorum('cluster', 'finalize')).toMatchObject({ status: 0 });
  const clients = [oldClient, await founder.connect(v02), await founder.connect()];
  await growAndShrink(cluster, founder, spares, clients);
  expect(await oldClient.get('before')).toMatchObject({ text: 'the upgrade', version });
});

it('moves replicas between the v02 and the current binary, and rejects an old spare after finalize', async () => {
  // A drain is refused while the node with the only replica is suspected.
  const cluster = await Cluster.plan(testBench(), 1, { partitions: 3, flags: ['--election-timeout', '2000'] });
  const founder = cluster.node(0);
  founder.start({ program: v02.server });
  await cluster.healthy();
  const client = await founder.connect(v02);
  const { version } = await client.put('before', 'the upgrade');
  const [upgraded, old, waiting] = await Promise.all([
    cluster.spare(founder),
    cluster.spare(founder, { program: v02.server }),
    cluster.spare(founder, { program: v02.server }),
  ]);

  await founder.change('add', upgraded.endpoint);
  await upgraded.change('drain', founder.endpoint);
  await upgraded.change('add', old.endpoint);
  await old.settledOn([upgraded, old]);
  expect((await upgraded.kvorum('cluster', 'finalize')).output).toContain('an older release still runs on n3;');
  await upgraded.change('drain', old.endpoint);

  expect(await upgraded.kvorum('cluster', 'finalize')).toMatchObject({ status: 0 });
  await waiting.server.logged(/cluster version 8, and this node's binary supports only 2/);
  expect((await upgraded.kvorum('cluster', 'add', waiting.endpoint, '--yes')).output).toContain(
    'it runs another release',
  );
  expect(await client.get('before')).toMatchObject({ text: 'the upgrade', version });
  expect(await upgraded.server.status()).toMatchObject({ badFrames: 0 });
});
