/**
 * How soon a cluster serves.
 */
import { expect, it } from 'vitest';
import { testBench } from './support/bench.ts';
import { Cluster, expectServing } from './support/cluster.ts';
import { print } from './support/print.ts';

const FORMED_MS_MAX = 2000;

it('a cluster of three serves within two seconds of the last start', async () => {
  const cluster = await Cluster.plan(testBench(), 3);
  cluster.start(0);
  cluster.start(1);
  await cluster.server(0).logged(/joined, 2 of 3, waiting for 1 more/);

  const startedMs = performance.now();
  cluster.start(2);
  await cluster.healthy();
  const formedMs = performance.now() - startedMs;
  print(`formed ${Math.round(formedMs)} ms after the last start`);
  expect(formedMs).toBeLessThanOrEqual(FORMED_MS_MAX);
  await expectServing(cluster, cluster.client());
});
