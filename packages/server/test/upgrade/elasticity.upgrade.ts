/**
 * A cluster that the previous release founded grows and shrinks after its upgrade, and clients of that release follow it.
 */
import { beforeAll, expect, it } from 'vitest';
import { testBench } from '../process/support/bench.ts';
import { ElasticCluster } from '../process/support/elastic-cluster.ts';
import { growAndShrink } from '../process/support/grow-and-shrink.ts';
import { Release } from '../process/support/release.ts';

let previous: Release;

beforeAll(async () => {
  previous = await Release.build('b16603c');
});

it('refuses to grow before finalize, then goes from 1 to 3 to 6 to 3 nodes with clients of both releases', async () => {
  const cluster = new ElasticCluster(testBench());
  const founder = await cluster.foundAlone(previous);
  const oldClient = await cluster.connect(founder, previous);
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
  await growAndShrink(cluster, founder, spares, [oldClient, await cluster.connect(founder)]);
  expect(await oldClient.get('before')).toMatchObject({ text: 'the upgrade', version });
});
