/**
 * Slow and failing name resolution, in servers and in the client.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from '@kvorum/client';
import { expect, it } from 'vitest';
import { testBench } from './support/bench.ts';
import { until } from './support/deadline.ts';
import { mockClientDns, NamedCluster } from './support/named-cluster.ts';

const SLOW_MS = 1200;

it('forms a cluster and serves it when each lookup takes longer than a handshake may', async () => {
  const cluster = await NamedCluster.launch(testBench(), 3, { delayMs: `${SLOW_MS}` });
  mockClientDns((resolve) => void setTimeout(resolve, SLOW_MS, true));
  await using client = await connect({ servers: `${cluster.hostOf(0)}:${cluster.address(0).port}`, timeoutMs: 30_000 });
  await client.put('a', '1');
  expect(await client.verify()).toMatchObject({ keys: 1, differing: 0 });
});

it('reconnects the majority while the name of a dead peer never resolves', async () => {
  const bench = testBench();
  const dead = bench.directory('dead-names');
  mkdirSync(dead);
  const cluster = await NamedCluster.launch(bench, 3, { dead });
  writeFileSync(path.join(dead, cluster.hostOf(2)), '');
  await cluster.server(2).end('SIGKILL');
  // Only the last good address leads to the second node, and that one cannot look up the first.
  for (const place of [0, 1]) writeFileSync(path.join(dead, cluster.hostOf(place)), '');
  await cluster.server(1).end('SIGKILL');
  const restarted = cluster.start(1);
  expect(await until('a leader in every group', 30_000, () => restarted.healthy())).toBe(true);
});
