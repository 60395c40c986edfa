/**
 * Real servers open the stored fixture of a secured cluster, with certificates of a new CA. See fixtures/README.md.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { Contents } from '@kvorum/test-support/fixture';
import { hex, unpack } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { HOST } from '@kvorum/test-support/servers/platform';

/** The initial admin token of the fixture. */
const TOKEN = `kvorum_${'fixture'.padEnd(43, '0')}`;

it('a stored secured cluster reopens with its tokens, TLS enforcement, sessions and keys', async () => {
  const bench = testBench();
  const cluster = await Cluster.plan(bench, 3, { mode: 'secured' });
  mkdirSync(bench.directory('fixture'));
  const expected = unpack('format-5-secured', bench.directory('fixture'));
  for (const [place, { directory }] of cluster.nodes.entries())
    renameSync(bench.directory(`fixture/n${place + 1}`), directory);
  expect(await cluster.start(0, { mode: 'open' }).exit()).toMatchObject({ code: 1 });
  expect(cluster.server(0).output).toContain('--security-dir');

  await cluster.security.init();
  // Only the stored table can admit the token.
  rmSync(cluster.security.file(HOST, 'admin.token.sha256'));
  writeFileSync(cluster.security.file('admin.token'), TOKEN);
  // Every node has a new address. A quorum records its own first.
  for (const place of [0, 1]) cluster.start(place);
  await until('quorum', WAIT_MS_MAX, () => cluster.server(0).healthy());
  cluster.start(2);
  await cluster.healthy();
  const client = await cluster.connectWith(TOKEN);
  const tokens = (await client.tokens.list()).map((token) => ({ ...token, prefixes: token.prefixes.map(hex) }));
  expect(tokens).toEqual(JSON.parse(readFileSync(bench.directory('fixture/tokens.json'), 'utf8')));
  const found: Contents = {};
  for await (const { key, version, value } of client.scan()) found[hex(key)] = { version, value: hex(value) };
  expect(found).toEqual(expected);
  expect((await cluster.server(0).status()).groups.map(({ sessions }) => sessions)).toEqual([0, 1, 1, 1]);
  expect(client.layout?.clusterVersion).toBe(8);
});
