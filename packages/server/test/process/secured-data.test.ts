/**
 * Real servers open the stored fixture of a secured cluster, with certificates of a new CA. See fixtures/README.md.
 */
import { createReadStream, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { expect, it, vi } from 'vitest';
import type { Contents } from '../../../migrate/test/fixture.ts';
import { hex, unpack } from '../../../migrate/test/fixture.ts';
import { freePort, testBench } from './support/bench.ts';
import { until } from './support/deadline.ts';
import { WAIT_MS_MAX } from './support/elastic-cluster.ts';
import { HOST, SecuredCluster } from './support/secured-cluster.ts';

/** The initial admin token of the fixture. */
const TOKEN = `kvorum_${'fixture'.padEnd(43, '0')}`;

it('keeps the tokens, the enforcement, the sessions and the keys', async () => {
  const bench = testBench();
  const cluster = new SecuredCluster(bench);
  mkdirSync(bench.directory('fixture'));
  const expected = unpack('format-5-secured', bench.directory('fixture'));
  for (const name of ['n1', 'n2', 'n3']) {
    const port = await freePort();
    cluster.ports.push(port);
    renameSync(bench.directory(`fixture/${name}`), bench.directory(`node-${port}`));
  }
  const [first = 0, second = 0, third = 0] = cluster.ports;
  expect(await cluster.start(first, 'open').exit(WAIT_MS_MAX)).toMatchObject({ code: 1 });
  expect(cluster.server(first).output).toContain('--security-dir');

  await cluster.security('init', '--hosts', HOST);
  // Only the stored table can admit the token.
  rmSync(cluster.file(HOST, 'admin.token.sha256'));
  writeFileSync(cluster.file('admin.token'), TOKEN);
  // Every node has a new address. A quorum records its own first.
  for (const port of [first, second]) cluster.start(port, 'secured');
  await until('quorum', WAIT_MS_MAX, async () => (await cluster.https(first, '/healthz')).status === 200);
  cluster.start(third, 'secured');
  await cluster.healthy();
  const client = await cluster.connect(TOKEN);
  const tokens = (await client.tokens.list()).map((token) => ({ ...token, prefixes: token.prefixes.map(hex) }));
  expect(tokens).toEqual(JSON.parse(readFileSync(bench.directory('fixture/tokens.json'), 'utf8')));
  const found: Contents = {};
  for await (const { key, version, value } of client.scan()) found[hex(key)] = { version, value: hex(value) };
  expect(found).toEqual(expected);
  expect((await cluster.status(first)).groups.map(({ sessions }) => sessions)).toEqual([0, 1, 1, 1]);

  // The cluster is not finalized, so the previous release must be able to read its backups.
  const onTokens = vi.fn();
  expect((await buffer(client.backup({ onTokens }))).includes('kvorum backup\x03')).toBe(false);
  expect(onTokens.mock.calls).toMatchObject([[{ status: 'omitted', reason: 'not-finalized' }]]);
  const withTokens = new URL('../../../../fixtures/backup-3.kvorum', import.meta.url);
  await expect(client.restore(() => createReadStream(withTokens))).rejects.toThrow(/cluster finalize.*--no-tokens/);
});
