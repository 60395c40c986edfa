/**
 * Slow and failing name resolution, in servers and in the client.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { connect } from '@kvorum/client';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { hostOf, mockClientDns, underHostNames } from '@kvorum/test-support/servers/host-names';

const SLOW_MS = 1200;

it('forms a cluster and serves it when each lookup takes longer than a handshake may', async () => {
  const cluster = await Cluster.form(testBench(), 3, underHostNames({ delayMs: `${SLOW_MS}` }));
  mockClientDns((resolve) => void setTimeout(resolve, SLOW_MS, true));
  const { port } = cluster.address(0);
  await using client = await connect({ servers: `${hostOf(port)}:${port}`, timeoutMs: 30_000 });
  await client.put('a', '1');
  expect(await client.verify()).toMatchObject({ keys: 1, differing: 0 });
});

it('reconnects the majority while the name of a dead peer never resolves', async () => {
  const bench = testBench();
  const dead = bench.directory('dead-names');
  mkdirSync(dead);
  const cluster = await Cluster.form(bench, 3, underHostNames({ dead }));
  writeFileSync(path.join(dead, hostOf(cluster.address(2).port)), '');
  await cluster.server(2).end('SIGKILL');
  // Only the last good address leads to the second node, and that one cannot look up the first.
  for (const place of [0, 1]) writeFileSync(path.join(dead, hostOf(cluster.address(place).port)), '');
  await cluster.server(1).end('SIGKILL');
  const restarted = cluster.start(1);
  expect(await until('a leader in every group', WAIT_MS_MAX, () => restarted.healthy())).toBe(true);
});
