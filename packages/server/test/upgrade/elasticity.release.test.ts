/**
 * Clusters that the last release founded grow and shrink during and after their upgrade, and its clients follow
 * them.
 */
import { beforeAll, expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { growAndShrink } from '@kvorum/test-support/servers/grow-and-shrink';
import { Release } from '@kvorum/test-support/servers/release';

let last: Release;

beforeAll(async () => {
  last = await Release.of('0.8');
});

it('goes from 1 to 3 to 6 to 3 nodes after the finalize, with clients of both releases', async () => {
  const cluster = await Cluster.plan(testBench(), 1, { partitions: 3 });
  const founder = cluster.node(0);
  founder.start({ program: last.server });
  await cluster.healthy();
  const oldClient = await founder.connect(last);
  const { version } = await oldClient.put('before', 'the upgrade');
  await cluster.restart(0);

  const spares = await Promise.all([cluster.spare(founder), cluster.spare(founder)]);
  expect(await founder.kvorum('cluster', 'finalize')).toMatchObject({ status: 0 });
  const clients = [oldClient, await founder.connect()];
  await growAndShrink(cluster, founder, spares, clients);
  expect(await oldClient.get('before')).toMatchObject({ text: 'the upgrade', version });
});

it('moves replicas between the last and the current binary, and rejects an old spare after finalize', async () => {
  // A drain is refused while the node with the only replica is suspected.
  const cluster = await Cluster.plan(testBench(), 1, { partitions: 3, flags: ['--election-timeout', '2000'] });
  const founder = cluster.node(0);
  founder.start({ program: last.server });
  await cluster.healthy();
  const client = await founder.connect(last);
  const { version } = await client.put('before', 'the upgrade');
  const [upgraded, old, waiting] = await Promise.all([
    cluster.spare(founder),
    cluster.spare(founder, { program: last.server }),
    cluster.spare(founder, { program: last.server }),
  ]);

  await founder.change('add', upgraded.endpoint);
  await upgraded.change('drain', founder.endpoint);
  await upgraded.change('add', old.endpoint);
  await old.settledOn([upgraded, old]);
  expect((await upgraded.kvorum('cluster', 'finalize')).output).toContain('an older release still runs on n3;');
  await upgraded.change('drain', old.endpoint);

  const statusText = async () => (await upgraded.kvorum('cluster', 'status')).output;
  const warning = `the spare at ${waiting.endpoint} runs an older release`;
  await expect.poll(statusText).toContain(warning);
  expect(await upgraded.kvorum('cluster', 'finalize')).toMatchObject({ status: 0 });
  await waiting.server.logged(/needs release 0.9 or later, and this node runs release 0.8/);
  await expect.poll(async () => (await upgraded.server.status()).spares).toEqual([]);
  expect(await statusText()).toContain(warning);
  expect(await statusText()).toMatch(new RegExp(`${waiting.endpoint} .* spare, older release$`, 'm'));
  expect((await upgraded.kvorum('cluster', 'add', waiting.endpoint, '--yes')).output).toContain(
    'it runs another release',
  );
  expect(await client.get('before')).toMatchObject({ text: 'the upgrade', version });
  expect(await upgraded.server.status()).toMatchObject({ badFrames: 0 });
});
