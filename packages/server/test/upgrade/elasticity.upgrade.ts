/**
 * Clusters that an earlier release founded grow and shrink during and after their upgrade, and older clients follow them.
 */
import { beforeAll, expect, it } from 'vitest';
import { testBench } from '../process/support/bench.ts';
import { ElasticCluster, WAIT_MS_MAX } from '../process/support/elastic-cluster.ts';
import { growAndShrink } from '../process/support/grow-and-shrink.ts';
import { Release } from '../process/support/release.ts';

let previous: Release;
let oldest: Release;

beforeAll(async () => {
  [previous, oldest] = await Promise.all([Release.previous(), Release.oldest()]);
});

it('refuses to grow before finalize, then goes from 1 to 3 to 6 to 3 nodes with clients of every release', async () => {
  const cluster = new ElasticCluster(testBench());
  const founder = await cluster.foundAlone(oldest);
  const oldClient = await cluster.connect(founder, oldest);
  const { version } = await oldClient.put('before', 'the upgrade');
  await founder.process.end('SIGTERM');
  founder.restart();
  await founder.healthy();

  const spares = await Promise.all([cluster.spare(founder), cluster.spare(founder)]);
  const before = await founder.layout();
  const refused = await founder.admin('add', spares[0].address, '--yes');
  expect(refused.output).toContain('kvorum cluster finalize');
  expect(refused.status).toBe(2);
  expect(await founder.layout()).toEqual(before);

  expect(await founder.admin('finalize')).toMatchObject({ status: 0 });
  const clients = [oldClient, await cluster.connect(founder, previous), await cluster.connect(founder)];
  await growAndShrink(cluster, founder, spares, clients);
  expect(await oldClient.get('before')).toMatchObject({ text: 'the upgrade', version });
});

it('moves replicas between the previous and the current binary, and rejects an old spare after finalize', async () => {
  const cluster = new ElasticCluster(testBench());
  const founder = await cluster.foundAlone(previous);
  const client = await cluster.connect(founder, previous);
  const { version } = await client.put('before', 'the upgrade');
  const [upgraded, old, waiting] = await Promise.all([
    cluster.spare(founder),
    cluster.spareOf(previous, founder),
    cluster.spareOf(previous, founder),
  ]);

  await founder.change('add', upgraded.address);
  await upgraded.change('drain', founder.address);
  await upgraded.change('add', old.address);
  await old.settledOn([upgraded, old]);
  expect((await upgraded.admin('finalize')).output).toContain('an older release still runs on n3;');
  await upgraded.change('drain', old.address);

  expect(await upgraded.admin('finalize')).toMatchObject({ status: 0 });
  await waiting.process.logged(/cluster version 3, and this node's binary supports only 2/, WAIT_MS_MAX);
  expect((await upgraded.admin('add', waiting.address, '--yes')).output).toContain('it runs another release');
  expect(await client.get('before')).toMatchObject({ text: 'the upgrade', version });
  expect(await upgraded.process.status()).toMatchObject({ badFrames: 0 });
});
